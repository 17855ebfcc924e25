// The list of events.

import { clock } from '../format.js'
import { element, find, note, update } from '../page.js'

// drawEvents lists events, the latest first. Equal ones are one line, at the time of the latest.
export function drawEvents(events) {
  const timesOf = new Map()
  for (const { text, time } of events.toReversed()) {
    if (!timesOf.has(text)) timesOf.set(text, [])
    timesOf.get(text).push(time)
  }
  const lines = [...timesOf].map(([text, times]) => line(text, times))
  update(find('#events'), lines.length ? element('ol', {}, ...lines) : note('The cluster has not changed in the last hour.'))
}

function line(text, times) {
  const latest = element('time', { dateTime: new Date(times[0]).toISOString() }, clock(times[0]))
  const what = element('span', {}, text)
  if (times.length > 1) what.append(' ', element('small', {}, `${times.length} times since ${clock(times.at(-1))}`))
  return element('li', {}, latest, what)
}
