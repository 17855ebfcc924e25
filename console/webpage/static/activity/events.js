// The list of events.

import { clock, plural } from '../format.js'
import { element, find, note, update } from '../page.js'

// partitionCount matches the number in an event such as "node-1 took over 2 partitions from node-3".
const partitionCount = / (\d+) partitions?\b/

// drawEvents lists events, the latest first. Equal ones are one line, at the time of the latest.
// Events that differ only in their number of partitions count as equal.
export function drawEvents(events, hasAnswer) {
  const groups = new Map()
  for (const event of events.toReversed()) {
    const kind = event.text.replace(partitionCount, '')
    if (!groups.has(kind)) groups.set(kind, [])
    groups.get(kind).push(event)
  }
  const lines = [...groups.values()].map(line)
  const ifNone = hasAnswer ? 'No events were recorded.' : 'Events have not loaded yet.'
  update(find('#events'), lines.length ? element('ol', {}, ...lines) : note(ifNone))
}

// line describes a group of equal events, which has the latest first.
function line(group) {
  const [{ text, time }] = group
  const partitions = group.reduce((sum, event) => sum + Number(event.text.match(partitionCount)?.[1] ?? 0), 0)
  const latest = element('time', { dateTime: new Date(time).toISOString() }, clock(time))
  const what = element('span', {}, text.replace(partitionCount, ` ${plural(partitions, 'partition')}`))
  if (group.length > 1) {
    const howOften = partitions ? `in ${group.length} steps` : `${group.length} times`
    what.append(' ', element('small', {}, `${howOften} since ${clock(group.at(-1).time)}`))
  }
  return element('li', {}, latest, what)
}
