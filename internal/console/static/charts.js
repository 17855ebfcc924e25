// The last hour: two charts with the events on the same time axis.

import { clock, element, find, number, plural, say } from './page.js'

const minute = 60e3
// The margins of a chart hold the labels of its axes. All sizes are in pixels.
const margin = { left: 56, right: 20, top: 24, bottom: 26 }
const timeLabelWidth = 70
let drawn

addEventListener('resize', () => drawn && drawHistory(drawn))

export function drawHistory(history) {
  drawn = history
  const { samples, events } = history
  const times = samples.map((s) => Date.parse(s.time))
  const to = Math.max(Date.now(), ...times)
  const axis = { from: Math.min(to - 5 * minute, ...times), to, events: events.map((e) => Date.parse(e.time)) }
  const line = (value) => samples.map((s, i) => [times[i], value(s)])
  const latency = (percentile) => line((s) => s.requests ? 1000 * s[percentile] : undefined)
  const rate = line((s) => s.requests / s.seconds)
  find('#seen-by').textContent = coverage(history)
  chart('#requests', axis, 'requests/s', { rate })
  chart('#latencies', axis, 'ms', { p99: latency('p99'), p50: latency('p50') })
  const last = samples.at(-1)
  const errors = samples.reduce((n, s) => n + s.errors, 0)
  find('#rate').textContent = last ? `${number(Math.round(rate.at(-1)[1]))} now` : ''
  say('#failed', errors ? `Failed in the last hour: ${plural(errors, 'request')}` : '')
  find('#latency').textContent = last?.requests ? `99 % within ${milliseconds(last.p99)} (solid), half within ${milliseconds(last.p50)} (dashed)` : ''
  find('#events').replaceChildren(...events.toReversed().map((e) =>
    element('li', {}, element('time', { dateTime: e.time, textContent: clock(e.time) }), e.text)))
}

function coverage({ node, cluster, missing }) {
  if (!cluster) return `as ${node} saw it`
  return `in the whole cluster${missing ? `, but requests to ${missing.join(', ')} may be missing` : ''}`
}

const milliseconds = (seconds) => `${Number((1000 * seconds).toPrecision(2))} ms`
const compact = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 })

// valueTicks returns up to five round values, from 0 to at least top.
function valueTicks(top) {
  const power = 10 ** Math.floor(Math.log10(top / 4))
  const step = [1, 2, 5, 10].map((n) => n * power).find((s) => 4 * s >= top)
  return Array.from({ length: Math.ceil(top / step) + 1 }, (_, i) => i * step)
}

// timeTicks returns at most that many round times between from and to.
function timeTicks(from, to, most) {
  const step = [1, 2, 5, 10, 15].map((n) => n * minute).find((s) => (to - from) / s <= most) ?? 30 * minute
  const first = Math.ceil(from / step)
  return Array.from({ length: Math.floor(to / step) - first + 1 }, (_, i) => (first + i) * step)
}

// chart draws lines over two axes. An undefined value is a gap, and vertical lines are events.
function chart(selector, { from, to, events }, unit, lines) {
  const svg = find(selector)
  const [left, right, top, bottom] = [margin.left, svg.clientWidth - margin.right, margin.top, svg.clientHeight - margin.bottom]
  const values = valueTicks(Math.max(0, ...Object.values(lines).flat().map(([, value]) => value ?? 0)) || 1)
  const times = timeTicks(from, to, (right - left) / timeLabelWidth)
  const x = (time) => Math.round(left + (right - left) * (time - from) / (to - from))
  const y = (value) => Math.round(bottom - (bottom - top) * value / values.at(-1))
  const path = (name, parts) => shape('path', { class: name, d: parts.join('') })
  const curve = (points) => points.map(([time, value], i) =>
    value === undefined ? '' : `${points[i - 1]?.[1] === undefined ? 'M' : 'L'}${x(time)} ${y(value)}h0`)
  svg.replaceChildren(
    path('grid', values.map((value) => `M${left} ${y(value)}H${right}`)),
    path('axis', [`M${left} ${top}V${bottom}H${right}`, ...times.map((time) => `M${x(time)} ${bottom}v4`)]),
    shape('text', { class: 'unit', x: 6, y: 14 }, unit),
    ...values.map((value) => shape('text', { class: 'value', x: left - 6, y: y(value) + 4 }, compact.format(value))),
    ...times.map((time) => shape('text', { class: 'time', x: x(time), y: bottom + 18 }, new Date(time).toTimeString().slice(0, 5))),
    path('event', events.filter((time) => time >= from && time <= to).map((time) => `M${x(time)} ${top}V${bottom}`)),
    ...Object.entries(lines).map(([name, points]) => path(name, curve(points))))
}

function shape(name, attributes, ...children) {
  const s = document.createElementNS('http://www.w3.org/2000/svg', name)
  for (const [attribute, value] of Object.entries(attributes)) s.setAttribute(attribute, value)
  s.append(...children)
  return s
}
