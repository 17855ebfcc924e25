// The list of keys, one page at a time.

import { addressOf } from '../address.js'
import { escapeValue, shortName } from '../escape.js'
import { number, plural, size, timeToLive } from '../format.js'
import { element, failure, fill, find, note, say, table } from '../page.js'
import { latestOnly } from './latest.js'
import { argument, bytesOfReply, count, read, scan } from './store.js'

const pageKeys = 50
// A count reads every key that it counts.
const mostCounted = 100_000
const previewBytes = 100
// A browser has six connections to a node, and the verdict needs some of them.
const parallelRequests = 2
const lengthCommands = { hash: 'HLEN', list: 'LLEN', set: 'SCARD', zset: 'ZCARD', stream: 'XLEN' }

const beginPage = latestOnly()
const beginCount = latestOnly()
// page has the rows on the screen, and the bounds of the pages next to it, if these exist.
let page = { rows: [] }
let selected

export async function showCount({ db, prefix }) {
  const isLatest = beginCount()
  say('#key-count', '')
  const keys = await count(db, prefix, mostCounted + 1).catch(() => undefined) // the list shows the error
  if (!isLatest() || keys === undefined) return
  say('#key-count', keys > mostCounted ? `${number(mostCounted)}+ keys` : plural(keys, 'key'))
}

export async function showKeys(selection) {
  const isLatest = beginPage()
  const list = find('#keys')
  list.ariaBusy = true
  if (!page.rows.length) fill(list, note('Reading the keys…'))
  let loaded, content
  try {
    const { items, ...neighbors } = await readPage(selection)
    loaded = { rows: items.map(rowOf), ...neighbors }
    content = items.length ? tableOf(loaded.rows) : note(whyEmpty(selection))
  } catch (error) {
    loaded = { rows: [] }
    content = failure(error)
  }
  if (!isLatest()) return
  page = loaded
  linkKeys(selected)
  fill(list, content)
  scrollToOpenKey(list)
  list.ariaBusy = false
  measureRows(selection.db, page.rows, isLatest)
}

// scrollToOpenKey shows the beginning of the list, unless the open key would be out of sight.
function scrollToOpenKey(list) {
  const row = list.querySelector('[aria-current=true]')?.closest('tr')
  const isFarDown = row && row.offsetTop + row.offsetHeight > list.clientHeight
  list.scrollTop = isFarDown ? row.offsetTop - list.clientHeight / 2 : 0
}

// readPage reads one key more than a page has, which shows whether another page follows.
async function readPage({ db, prefix, from, before }) {
  if (before) {
    const lower = await scan(db, { prefix, end: before, reverse: true }, pageKeys + 1)
    if (lower.length <= pageKeys) return readPage({ db, prefix }) // it is the first page
    const items = lower.slice(0, pageKeys).reverse()
    return { items, previous: items[0].key, next: before }
  }
  const items = await scan(db, { prefix, start: from }, pageKeys + 1)
  return { items: items.slice(0, pageKeys), previous: from, next: items[pageKeys]?.key }
}

function whyEmpty({ db, prefix, from }) {
  if (from) return 'No more keys follow.'
  return prefix ? `No key in database ${db} begins with ${shortName(prefix)}` : `Database ${db} has no keys.`
}

function rowOf(item) {
  const link = element('a', { className: 'name' }, shortName(item.key))
  return { ...item, link, sizeCell: element('span', {}, '…'), valueCell: element('span') }
}

export const typeBadge = (type) => element('span', { className: `type ${type}` }, type)

function tableOf(rows) {
  const cells = (row) => [row.link, typeBadge(row.type), row.sizeCell, timeToLive(row.ttl_ms), row.valueCell]
  return table(['Key', 'Type', 'Size', 'Time to live', 'Value'], rows.map(cells))
}

// linkKeys makes the links of the list keep the rest of a selection, and marks the open key.
export function linkKeys(selection) {
  selected = selection
  for (const { key, link } of page.rows) {
    link.href = addressOf('data', { ...selection, key })
    link.ariaCurrent = String(key === selection.key)
  }
  const linkPage = (selector, exists, bounds) => {
    if (exists) find(selector).href = addressOf('data', { ...selection, from: '', before: '', ...bounds })
    else find(selector).removeAttribute('href')
  }
  linkPage('#previous-keys', page.previous, { before: page.previous })
  linkPage('#next-keys', page.next, { from: page.next })
}

// measureRows fills in what a scan does not return. Each key has its own request: one for all would be
// a transaction, which locks its keys if they are being written.
function measureRows(db, rows, isLatest) {
  const waiting = [...rows]
  async function work() {
    while (waiting.length && isLatest()) await measure(db, waiting.shift())
  }
  for (let i = 0; i < parallelRequests; i++) work()
}

async function measure(db, { key, type, sizeCell, valueCell }) {
  const name = argument(key)
  const content = type === 'string' ? ['GETRANGE', name, 0, previewBytes] : [lengthCommands[type], name]
  try {
    const [bytes, reply] = await read(db, ['MEMORY', 'USAGE', name], content)
    fill(sizeCell, bytes === null ? 'deleted' : size(bytes))
    fill(valueCell, type === 'string' ? preview(bytesOfReply(reply)) : plural(reply, 'element'))
    valueCell.className = type === 'string' ? 'name' : ''
  } catch (error) {
    fill(sizeCell, 'unknown')
    fill(valueCell, error.message)
  }
}

const preview = (bytes) => escapeValue(bytes.slice(0, previewBytes)) + (bytes.length > previewBytes ? '...' : '')
