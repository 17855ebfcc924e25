// A chart of samples over time.

import { fill } from '../page.js'

const minute = 60e3
// The margins of a chart hold the labels of its axes. All sizes are in pixels.
const margin = { left: 48, right: 20, top: 26, bottom: 26 }
const timeLabelWidth = 70

const compact = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 })

// valueTicks returns up to five round values, from 0 to at least top.
function valueTicks(top) {
  const power = 10 ** Math.floor(Math.log10(top / 4))
  const step = [1, 2, 5, 10].map((n) => n * power).find((s) => 4 * s >= top)
  return Array.from({ length: Math.ceil(top / step) + 1 }, (_, i) => i * step)
}

// timeTicks returns at most that many round times between from and to.
function timeTicks(from, to, most) {
  const steps = [1, 2, 5, 10, 15, 30].map((n) => n * minute)
  const step = steps.find((s) => (to - from) / s <= most) ?? 60 * minute * Math.ceil((to - from) / most / (60 * minute))
  const first = Math.ceil(from / step)
  return Array.from({ length: Math.floor(to / step) - first + 1 }, (_, i) => (first + i) * step)
}

// drawChart draws lines over two axes, and the events as vertical lines. Each line has samples in the
// order of their times, and valueOf, which returns the value of one. A line has a gap where a sample
// is missing or its value is undefined.
export function drawChart(svg, { from, to, events }, unit, lines) {
  const { left, top } = margin
  const right = svg.clientWidth - margin.right
  const bottom = svg.clientHeight - margin.bottom
  const highestOf = ({ samples, valueOf }) => Math.max(0, ...samples.map((s) => valueOf(s) ?? 0))
  const values = valueTicks(Math.max(0, ...lines.map(highestOf)) || 1)
  const times = timeTicks(from, to, Math.max(1, (right - left) / timeLabelWidth))
  const x = (time) => Math.round(left + (right - left) * (time - from) / (to - from))
  const y = (value) => Math.round(bottom - (bottom - top) * value / values.at(-1))
  const path = (name, parts, ...children) => shape('path', { class: name, d: parts.join('') }, ...children)
  fill(svg,
    path('grid', values.map((value) => `M${left} ${y(value)}H${right}`)),
    path('axis', [`M${left} ${bottom}H${right}`, ...times.map((time) => `M${x(time)} ${bottom}v4`)]),
    shape('text', { class: 'unit', x: 6, y: 12 }, unit),
    ...values.map((value) => shape('text', { class: 'value', x: left - 6, y: y(value) + 4 }, compact.format(value))),
    ...times.map((time) => shape('text', { class: 'time', x: x(time), y: bottom + 18 }, new Date(time).toTimeString().slice(0, 5))),
    path('event', events.filter((time) => time >= from && time <= to).map((time) => `M${x(time)} ${top}V${bottom}`)),
    ...lines.map((line) => path(line.className, curve(line, x, y), shape('title', {}, line.title))))
}

// curve returns the commands of the path for a line. "h0" makes a single point visible.
function curve({ samples, valueOf }, x, y) {
  const drawn = samples.filter((sample) => valueOf(sample) !== undefined)
  return drawn.map((sample, i) => {
    const continues = i > 0 && sample.time - drawn[i - 1].time <= 1000 * sample.seconds
    return `${continues ? 'L' : 'M'}${x(sample.time)} ${y(valueOf(sample))}h0`
  })
}

function shape(name, attributes, ...children) {
  const s = document.createElementNS('http://www.w3.org/2000/svg', name)
  for (const [attribute, value] of Object.entries(attributes)) s.setAttribute(attribute, value)
  fill(s, ...children)
  return s
}
