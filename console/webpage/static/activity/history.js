// The requests and events of the last hour. Each node knows only what it has seen since its start, so
// the page adds every answer to what it already has. The past then stays when a node dies.

import { ask } from '../api.js'
import { poll } from '../poll.js'

const every = 10e3
const kept = 3600e3
// Two nodes record the same event at most this far apart.
const eventSpread = 5000

// hour is what the page knows. total, and each series in nodes, has samples by their time. All
// times are in milliseconds. last is the latest answer, and error is set if the latest request has failed.
// eventsSince is when the record of events begins, or Infinity if that is unknown.
export const hour = { total: new Map(), nodes: new Map(), events: [], eventsSince: Infinity, last: undefined, error: undefined }

// eventsFrom is the time up to which earlier nodes have told the page the events.
let eventsFrom = 0

// refreshHistory asks for the history at once.
export let refreshHistory = () => {}

// watchHistory keeps hour up to date, and calls onChange after each request.
export function watchHistory(onChange) {
  refreshHistory = poll(every, async () => {
    try {
      add(await ask('/v1/history?cluster=true&by_node=true'))
      hour.error = undefined
    } catch (error) {
      hour.error = error
    }
    onChange()
  })
}

function add(answer) {
  addEvents(answer)
  hour.last = answer
  addSamples(hour.total, answer.samples)
  for (const [node, samples] of Object.entries(answer.nodes ?? {})) {
    if (!hour.nodes.has(node)) hour.nodes.set(node, new Map())
    addSamples(hour.nodes.get(node), samples)
  }
  // The clock of the browser may differ from those of the nodes.
  if (answer.samples.length) dropBefore(Date.parse(answer.samples.at(-1).time) - kept)
}

// addSamples keeps the larger of two samples for one time. The smaller one lacks a node.
function addSamples(series, samples) {
  for (const sample of samples) {
    const time = Date.parse(sample.time)
    if (sample.requests >= (series.get(time)?.requests ?? 0)) series.set(time, { ...sample, time })
  }
}

// addEvents takes the events of each time from one node. Another node may have seen the same ones much
// later, for example after a pause.
function addEvents({ node: seenBy, events, events_since: since }) {
  if (since) hour.eventsSince = Math.min(hour.eventsSince, Date.parse(since))
  const previous = hour.last
  if (previous?.samples.length && previous.node !== seenBy) eventsFrom = Date.parse(previous.samples.at(-1).time)
  // Each known event stands for at most one of the answer, so equal events keep their number.
  const unmatched = [...hour.events]
  for (const { text, time: timestamp } of events) {
    const time = Date.parse(timestamp)
    const match = unmatched.findIndex((known) => known.text === text && Math.abs(known.time - time) <= eventSpread)
    if (match >= 0) unmatched.splice(match, 1)
    else if (time >= eventsFrom) hour.events.push({ text, time })
  }
  hour.events.sort((a, b) => a.time - b.time)
}

function dropBefore(oldest) {
  for (const series of [hour.total, ...hour.nodes.values()]) {
    for (const time of series.keys()) {
      if (time < oldest) series.delete(time)
    }
  }
  for (const [node, series] of hour.nodes) {
    if (!series.size) hour.nodes.delete(node)
  }
  hour.events = hour.events.filter((event) => event.time >= oldest)
  hour.eventsSince = Math.max(hour.eventsSince, oldest)
}
