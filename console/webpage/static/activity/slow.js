// The slow requests of all nodes, slowest first, and where they waited.

import { ask, Refused } from '../api.js'
import { fromAPI } from '../bytes.js'
import { shortName } from '../escape.js'
import { clock, plural, size } from '../format.js'
import { element, find, note, say, table, update } from '../page.js'
import { milliseconds, senderCells, senderTitles } from './sender.js'

const titles = ['Time', 'Duration', 'Waited for', 'Node', ...senderTitles, 'Operation', 'In', 'Out', 'DB', 'Key']
// Like kvctl, a row leaves out the waits below a fiftieth of its longest, and the summary those below 3% of all.
const negligible = 50
const minShare = 0.03

// updateSlow asks for the slow requests and draws them.
export async function updateSlow() {
  try {
    drawSlow(await ask('/v1/slow'))
  } catch (error) {
    if (error instanceof Refused) {
      update(find('#slow'), note('No data available.'))
      say('#slow-causes', '')
      say('#slow-missing', `This node did not return slow requests. Error: ${error.message}`)
    } else {
      say('#slow-missing', `Unable to refresh slow requests. ${error.message}.`)
    }
  }
}

function drawSlow({ threshold_seconds: thresholds, requests, slowest = requests, below_threshold: below, restricted, missing = [] }) {
  const all = [...slowest, ...below].sort((a, b) => b.seconds - a.seconds)
  const rows = all.map((request) => rowOf(request, slowest.includes(request)))
  const notes = missing.map((m) => `Requests to ${m.node} are not included: ${m.reason}.`)
  say('#slow-missing', notes.join(' '))
  say('#slow-causes', all.length ? `${plural(all.length, 'request')} waited for ${causesOf(all)}` : '')
  say('#slow-restricted', restricted ? 'Only an admin sees the clients of other users, and only an operator sees their requests.' : '')
  update(find('#slow'), rows.length ? table(titles, rows) : note(whyEmpty(Object.values(thresholds))))
}

function whyEmpty(thresholds) {
  const highest = Math.max(0, ...thresholds)
  return highest ? `No request took ${milliseconds(highest / 10)} or more.` : 'The nodes record no slow requests, because SLOW_REQUEST is 0.'
}

// rowOf returns the cells of a request. The duration is highlighted if it has reached the threshold.
function rowOf(request, isSlow) {
  const { waits, key, key_base64: base64 } = request
  const shownWaits = waits.filter((wait) => wait.seconds * negligible >= waits[0].seconds)
  const name = key === undefined && base64 === undefined ? '' : shortName(fromAPI(key, base64))
  return [
    clock(request.time),
    element('span', { className: isSlow ? 'failed' : '' }, milliseconds(request.seconds)),
    shownWaits.map((wait) => element('span', { className: 'wait' }, `${nameOf(wait)}: ${milliseconds(wait.seconds)}`)),
    request.node,
    ...senderCells(request),
    request.error ? `${request.op} (${request.error})` : request.op,
    size(request.request_bytes),
    size(request.response_bytes),
    request.db,
    element('span', { className: 'name' }, name),
  ]
}

const nameOf = ({ cause, node = '' }) => `${cause} ${node}`.trim()

// causesOf returns the main causes of some requests, each with its share of their time.
function causesOf(requests) {
  const seconds = new Map()
  let total = 0
  for (const wait of requests.flatMap((request) => request.waits)) {
    seconds.set(nameOf(wait), (seconds.get(nameOf(wait)) ?? 0) + wait.seconds)
    total += wait.seconds
  }
  const main = [...seconds].sort((a, b) => b[1] - a[1]).filter(([, s], i) => i === 0 || s >= minShare * total)
  return main.slice(0, 5).map(([name, s]) => `${name} (${Math.round(100 * s / total)}%)`).join(', ')
}
