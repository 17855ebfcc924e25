// The list of keys, one page at a time.

import { addressOf } from '../address.js'
import { nameLimit, quote, shortName, wholeName } from '../escape.js'
import { clock, number, plural, size } from '../format.js'
import { element, fill, find, note, say, table, update } from '../page.js'
import { countdown } from './countdown.js'
import { latestOnly } from './latest.js'
import { isTemporary, readFailure, retryLater } from './retry.js'
import { argument, bytesOfReply, count, read, scan } from './store.js'
import { preview, previewBytes } from './value.js'

const pageKeys = 50
// A count reads every key that it counts.
const mostCounted = 100_000
// endingBytes is how much the list shows of the end of a long key.
const endingBytes = 16
// A browser has six connections to a node, and the verdict needs some of them.
const parallelRequests = 2
const lengthCommands = { hash: 'HLEN', list: 'LLEN', set: 'SCARD', zset: 'ZCARD', stream: 'XLEN' }

const beginPage = latestOnly()
const beginCount = latestOnly()
// page has the rows on the screen, and the bounds of the pages next to it, if these exist.
let page = { rows: [] }
let selected
// counting ends with the count that is on its way.
let counting

// showCount counts the keys with a prefix. It waits for an earlier count, so that a user who turns the
// pages quickly does not start many at once.
export async function showCount({ db, prefix }) {
  const isLatest = beginCount()
  await counting
  if (!isLatest()) return
  counting = count(db, prefix, mostCounted + 1).then(describeCount, (error) => {
    retryLater(error, isLatest, () => showCount({ db, prefix }))
    return '' // the list shows the error
  })
  const text = await counting
  if (isLatest()) say('#key-count', text)
}

const describeCount = (keys) => keys > mostCounted ? `${number(mostCounted)}+ keys` : plural(keys, 'key')

export async function showKeys(selection) {
  const isLatest = beginPage()
  const list = find('#keys')
  list.ariaBusy = true
  if (!list.firstChild) fill(list, note('Loading keys…'))
  try {
    const { items, ...neighbors } = await readPage(selection)
    if (!isLatest()) return
    page = { rows: items.map(rowOf), ...neighbors }
    fill(list, items.length ? tableOf(page.rows) : note(whyEmpty(selection)))
    say('#keys-read', `as of ${clock(Date.now())}`)
  } catch (error) {
    if (!isLatest()) return
    page = { rows: [] }
    update(list, readFailure(error))
    say('#keys-read', '')
    retryLater(error, isLatest, () => showKeys(selection))
  }
  linkKeys(selected)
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
  if (from) return 'No more keys.'
  if (!prefix) return `Database ${db} is empty.`
  const hint = prefix.endsWith('*') ? '\nWildcards are not supported: remove the trailing *.' : ''
  return `No keys in database ${db} match the prefix ${shortName(prefix)}${hint}`
}

function rowOf(item) {
  const link = element('a', { className: 'name' }, shortName(item.key))
  const nameCell = [link]
  if (item.key.length > nameLimit) {
    link.title = wholeName(item.key)
    nameCell.push(lengthAndEnding(item.key))
  }
  return { ...item, link, nameCell, sizeCell: element('span', {}, '…'), valueCell: element('span') }
}

// lengthAndEnding tells long keys apart that have the same beginning.
function lengthAndEnding(key) {
  const ending = key.slice(-endingBytes).replace(/^[\x80-\xbf]{1,3}/, '') // that is the rest of a character
  return element('small', {}, `${plural(key.length, 'byte')}, ends in `, element('span', { className: 'name' }, quote(ending)))
}

export const typeBadge = (type) => element('span', { className: `type ${type}` }, type)

function tableOf(rows) {
  const cells = (row) => [row.nameCell, typeBadge(row.type), row.sizeCell, countdown(row.expiry), row.valueCell]
  return table(['Key', 'Type', 'Size', 'TTL', 'Value'], rows.map(cells))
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
    find(selector).ariaDisabled = !exists
  }
  linkPage('#previous-keys', page.previous, { before: page.previous })
  linkPage('#next-keys', page.next, { from: page.next })
}

// measureRows fills in what a scan does not return. Each key has its own request: one for all would be
// a transaction, which locks its keys if they are being written.
async function measureRows(db, rows, isLatest) {
  const waiting = [...rows]
  const failures = []
  async function work() {
    while (waiting.length && isLatest()) {
      const row = waiting.shift()
      await measure(db, row).catch((error) => {
        fill(row.sizeCell, 'unknown')
        fill(row.valueCell, error.message)
        if (isTemporary(error)) failures.push({ row, error })
      })
    }
  }
  await Promise.all(Array.from({ length: parallelRequests }, work))
  if (!failures.length) return
  retryLater(failures[0].error, isLatest, () => measureRows(db, failures.map(({ row }) => row), isLatest))
}

async function measure(db, { key, type, sizeCell, valueCell }) {
  const name = argument(key)
  const content = type === 'string' ? ['GETRANGE', name, 0, previewBytes] : [lengthCommands[type], name]
  const [bytes, reply] = await read(db, ['MEMORY', 'USAGE', name], content)
  fill(sizeCell, bytes === null ? 'deleted' : size(bytes))
  fill(valueCell, type === 'string' ? preview(bytesOfReply(reply)) : plural(reply, 'element'))
  valueCell.className = type === 'string' ? 'name' : ''
}
