// Which partitions and keys get the most requests.

import { addressOf } from '../address.js'
import { ask, Refused } from '../api.js'
import { fromAPI } from '../bytes.js'
import { shortName } from '../escape.js'
import { perSecond } from '../format.js'
import { element, find, note, say, table, update } from '../page.js'
import { drawClients } from './clients.js'

const rateTitles = ['Reads/s', 'Writes/s', 'Share']

const total = (rates) => rates.reads_per_second + rates.writes_per_second

// updateBusy asks for the rates and draws them.
export async function updateBusy() {
  try {
    drawBusy(await ask('/v1/busy'))
  } catch (error) {
    if (error instanceof Refused) {
      drawBusy({ partitions: [], keys: [] })
      say('#busy-missing', `This node did not return hot key statistics. Error: ${error.message}`)
    } else {
      say('#busy-missing', `Unable to refresh hot keys. ${error.message}.`)
    }
  }
}

function drawBusy(busy) {
  const { seconds, partitions, keys, missing = [] } = busy
  drawClients(busy)
  const all = partitions.reduce((sum, p) => sum + total(p), 0)
  const cells = (rates) => [perSecond(rates.reads_per_second), perSecond(rates.writes_per_second), `${Math.round(100 * total(rates) / (all || 1))}%`]
  const unknown = rateTitles.map(() => 'unknown')
  say('#busy-total', seconds ? `${perSecond(all)} requests/s over the last ${seconds} seconds` : '')
  say('#busy-missing', missing.map((m) => `Requests to ${m.node} are not included: ${m.reason}.`).join(' '))
  const partitionRows = partitions.map((p) => [p.partition, p.primary || 'none', ...p.unknown ? unknown : cells(p)])
  const keyRows = keys.map((k) => [linkTo(k), k.db, k.partition, ...cells(k)])
  drawTable('#busy-partitions', ['Partition', 'Primary', ...rateTitles], partitionRows, 'No data available.')
  drawTable('#busy-keys', ['Key', 'Database', 'Partition', ...rateTitles], keyRows, 'No hot keys among the keys you have permission to read.')
}

// linkTo returns a link that opens a key. The node reports only the beginning of a long key, so that
// link lists the keys that begin with it.
function linkTo({ key, key_base64: base64, db, truncated }) {
  const bytes = fromAPI(key, base64)
  const href = addressOf('data', { db, prefix: bytes, key: truncated ? '' : bytes })
  return element('a', { href, className: 'name' }, shortName(bytes))
}

function drawTable(selector, titles, rows, ifEmpty) {
  update(find(selector), rows.length ? table(titles, rows) : note(ifEmpty))
}
