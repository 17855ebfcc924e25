// Which partitions and keys get the most requests.

import { ask, Refused } from './api.js'
import { find, number, say, table } from './page.js'

const rateTitles = ['Reads/s', 'Writes/s', 'Share']
const drawn = new Map()

const total = (rates) => rates.reads_per_second + rates.writes_per_second
const perSecond = (rate) => rate > 0 && rate < 9.95 ? rate.toFixed(1) : number(Math.round(rate))

// updateBusy asks for the rates and draws them. A node of an earlier release refuses the request.
export async function updateBusy() {
  try {
    drawBusy(await ask('/v1/busy'))
  } catch (error) {
    if (!(error instanceof Refused)) throw error
    drawBusy({ partitions: [], keys: [] })
    say('#busy-missing', `This node gives no figures. If it runs an earlier release, open the console of an upgraded one. It says: ${error.message}`)
  }
}

function drawBusy({ seconds, partitions, keys, missing = [] }) {
  const all = partitions.reduce((sum, p) => sum + total(p), 0)
  const cells = (rates) => [perSecond(rates.reads_per_second), perSecond(rates.writes_per_second), `${Math.round(100 * total(rates) / (all || 1))}\u00a0%`]
  const unknown = rateTitles.map(() => 'unknown')
  say('#busy-total', seconds ? `${perSecond(all)} requests per second in the last ${seconds} seconds` : '')
  say('#busy-missing', missing.map((m) => `The figures lack the requests to ${m.node}: ${m.reason}.`).join(' '))
  drawTable('#busy-partitions', ['Partition', 'Primary', ...rateTitles], partitions.map((p) => [p.partition, p.primary || 'none', ...p.unknown ? unknown : cells(p)]))
  drawTable('#busy-keys', ['Key', 'Database', 'Partition', ...rateTitles], keys.map((k) => [nameOf(k), k.db, k.partition, ...cells(k)]), all ? 'No key that you may read stands out.' : '')
}

// nameOf escapes the characters that are invisible, or that change the direction of text.
function nameOf({ key, key_base64: base64, truncated }) {
  const name = key?.replace(/[\p{Cc}\p{Cf}]/gu, (c) => `\\u{${c.codePointAt(0).toString(16)}}`) ?? `${base64} (base64)`
  return truncated ? `${name}…` : name
}

// drawTable leaves a table alone that has not changed, so that text in it stays selected.
function drawTable(selector, titles, rows, ifEmpty = '') {
  const content = JSON.stringify([rows, ifEmpty])
  if (drawn.get(selector) === content) return
  drawn.set(selector, content)
  find(selector).replaceChildren(rows.length ? table(titles, rows) : ifEmpty)
}
