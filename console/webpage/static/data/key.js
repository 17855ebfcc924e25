// The open key: its whole name, its figures, and its value or its elements.

import { cutAt } from '../bytes.js'
import { placeOf } from '../cluster/place.js'
import { splitAtEscapes, wholeName } from '../escape.js'
import { clock, plural, size } from '../format.js'
import { element, failure, fill, find, note, say, terms, update } from '../page.js'
import { countdown } from './countdown.js'
import { elementPages } from './elements.js'
import { typeBadge } from './keys.js'
import { latestOnly } from './latest.js'
import { isTemporary, readFailure, retryLater } from './retry.js'
import { argument, bytesOfReply, head, read, wholeValue } from './store.js'
import { markedValue, shownBytes } from './value.js'

const longestFileName = 60

const beginKey = latestOnly()
// bookmark names the open key. elementPages adds the page of a collection to it.
let bookmark = {}

// showKey reads a key and shows it. If the key is already open, a collection keeps its page.
export async function showKey({ db, key }) {
  const isLatest = beginKey()
  const pane = find('#found')
  if (db !== bookmark.db || key !== bookmark.key) {
    bookmark = { db, key }
    fill(pane, note('Loading key…'))
  }
  find('#open-key').hidden = !key
  if (!key) return
  say('#key-name', wholeName(key))
  pane.ariaBusy = true
  try {
    const parts = await describe(bookmark)
    if (isLatest()) fill(pane, ...parts)
  } catch (error) {
    if (isLatest()) update(pane, readFailure(error))
    retryLater(error, isLatest, () => showKey({ db, key }))
  }
  if (isLatest()) pane.ariaBusy = false
}

// ifRefused returns a handler that replaces one part of the pane. A temporary error fails the whole
// pane instead, so that showKey reads it again.
const ifRefused = (replacement) => (error) => {
  if (isTemporary(error)) throw error
  return replacement(error)
}

async function describe(opened) {
  const { db, key } = opened
  const [found, place] = await Promise.all([head(db, key), placeOf(key)])
  const readAt = clock(Date.now())
  if (!found) return [element('dl', {}, ...terms({ Location: place, 'Loaded at': readAt })), note(`Key not found in database ${db}.`)]

  const isString = found.type === 'string'
  const [stored, content] = await Promise.all([
    storedSize(db, key, isString).catch(ifRefused(() => 'unknown')),
    (isString ? stringValue(db, key) : elementPages(db, key, opened)).catch(ifRefused(failure)),
  ])
  const figures = terms({
    Type: typeBadge(found.type),
    Size: stored,
    TTL: countdown(found.expiry),
    Version: found.version,
    Location: place,
    'Loaded at': readAt,
  })
  return [element('dl', {}, ...figures), content]
}

// storedSize says how much one copy of a key takes. The node estimates that for a collection.
async function storedSize(db, key, isExact) {
  const [bytes] = await read(db, ['MEMORY', 'USAGE', argument(key)])
  if (bytes === null) return 'deleted'
  return isExact ? size(bytes) : `about ${size(bytes)}`
}

// stringValue shows the beginning of a value, and offers all of it as a file.
async function stringValue(db, key) {
  const [length, beginning] = await read(db, ['STRLEN', argument(key)], ['GETRANGE', argument(key), 0, shownBytes])
  const about = length > shownBytes ? `Showing the first ${size(shownBytes)} of ${size(length)}` : `Value (${plural(length, 'byte')})`
  const status = element('span', {}, about)
  const button = element('button', {}, 'Download')
  button.onclick = () => download(db, key).catch((error) => fill(status, error.message))
  return element('div', {},
    element('div', { className: 'bar' }, status, button),
    element('pre', { tabIndex: 0 }, markedValue(cutAt(bytesOfReply(beginning), shownBytes))))
}

async function download(db, key) {
  const href = URL.createObjectURL(await wholeValue(db, key))
  element('a', { href, download: fileName(key) }).click()
  URL.revokeObjectURL(href)
}

// fileName returns the letters and digits of a key, such as user_7.bin for user:7. The key cannot
// choose the directory or the type of the file.
function fileName(key) {
  const words = splitAtEscapes(cutAt(key, longestFileName)).join('').match(/[\p{L}\p{N}-]+/gu) ?? ['value']
  return `${words.join('_')}.bin`
}
