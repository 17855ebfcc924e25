// The activity view: the requests of the last hour, the events, the slow requests, and what is busy now.

import { addressOf } from '../address.js'
import { byID, clock, number, plural } from '../format.js'
import { element, find, say, update } from '../page.js'
import { poll } from '../poll.js'
import { updateBusy } from './busy.js'
import { drawChart } from './charts.js'
import { drawEvents } from './events.js'
import { hour, watchHistory } from './history.js'
import { updateSlow } from './slow.js'

const busyEvery = 3000
const shortestAxis = 5 * 60e3
// colors is the number of classes color-0, color-1 and so on in the style.
const colors = 8
// eachNode is the choice that draws a line for each node. No node can have this ID.
const eachNode = ':each'

// choice says what the charts show: the whole cluster if it is '', or eachNode, or the ID of a node.
let choice = ''
let refreshBusy

const isShown = () => !find('#view-activity').hidden

export function startActivity() {
  watchHistory(draw)
  refreshBusy = poll(busyEvery, async () => isShown() && Promise.all([updateBusy(), updateSlow()]))
  addEventListener('resize', draw)
}

export function showActivity({ nodes, node = '' }) {
  choice = nodes === 'each' ? eachNode : node
  draw()
  refreshBusy()
}

function draw() {
  if (!isShown()) return // a hidden chart has no size
  const ids = [...hour.nodes.keys()].sort(byID)
  const colorOf = (id) => `color-${ids.indexOf(id) % colors}`
  const shown = choice === eachNode ? ids : ids.filter((id) => id === choice)
  const total = seriesOf(hour.total, '', 'Cluster total')
  const series = choice ? shown.map((id) => seriesOf(hour.nodes.get(id), colorOf(id), id)) : [total]
  drawChoices(ids, colorOf)
  drawCharts(series, timeAxis(total.samples))
  drawFigures(choice === eachNode ? total.samples : series[0]?.samples ?? [], total.samples.at(-1)?.time)
  drawEvents(hour.events, Boolean(hour.last))
  say('#events-since', Number.isFinite(hour.eventsSince) ? `recorded since ${clock(hour.eventsSince)}` : '')
  say('#seen-by', hour.last ? coverage(hour.last) : '')
  say('#history-missing', hour.error ? `Unable to refresh the charts. ${hour.error.message}.` : '')
}

const seriesOf = (byTime, color, title) => ({ samples: [...byTime.values()].sort((a, b) => a.time - b.time), color, title })

function drawChoices(ids, colorOf) {
  const link = (value, parameters, ...children) => {
    return element('a', { href: addressOf('activity', parameters), ariaCurrent: String(value === choice) }, ...children)
  }
  update(find('#series'), element('div', { className: 'choices' },
    link('', {}, 'Cluster total'),
    link(eachNode, { nodes: 'each' }, 'Per node'),
    ...ids.map((id) => link(id, { node: id }, element('i', { className: colorOf(id) }), id))))
}

function timeAxis(samples) {
  const to = Math.max(Date.now(), samples.at(-1)?.time ?? 0)
  const from = Math.min(to - shortestAxis, samples[0]?.time ?? to)
  return { from, to, events: hour.events.map((event) => event.time) }
}

function drawCharts(series, axis) {
  const lines = (name, valueOf) => series.map(({ samples, color, title }) => ({ samples, valueOf, title, className: `${name} ${color}` }))
  const latencies = (percentile) => lines(percentile, (s) => s.requests ? 1000 * s[percentile] : undefined)
  drawChart(find('#requests'), axis, 'requests/s', lines('rate', (s) => s.requests / s.seconds))
  drawChart(find('#latencies'), axis, 'ms', [...latencies('p99'), ...series.length === 1 ? latencies('p50') : []])
}

// drawFigures puts the sample of the latest time into words. A node that is down has none.
function drawFigures(samples, latest) {
  const now = !hour.error && samples.find((s) => s.time === latest)
  const errors = samples.reduce((n, s) => n + s.errors, 0)
  say('#rate', now ? `${number(Math.round(now.requests / now.seconds))} requests/s at ${clock(now.time)}` : '')
  say('#failed', errors ? `${plural(errors, 'failed request')} in the last hour` : '')
  if (choice === eachNode) say('#latency', 'p99 per node')
  else say('#latency', now?.requests ? `p99 ${milliseconds(now.p99)} (solid), p50 ${milliseconds(now.p50)} (dashed)` : '')
}

const milliseconds = (seconds) => `${Number((1000 * seconds).toPrecision(2))} ms`

function coverage({ node, cluster, missing }) {
  if (!cluster) return `reported by ${node}`
  if (choice && choice !== eachNode) return hour.nodes.has(choice) ? `on ${choice}` : `no data for ${choice}`
  return `cluster-wide${missing ? `, but requests to ${missing.join(', ')} may be missing` : ''}`
}
