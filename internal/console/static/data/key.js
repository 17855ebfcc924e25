// The open key: its whole name, its figures, and its value or its elements.

import { placeOf } from '../cluster/place.js'
import { escapeValue, wholeName } from '../escape.js'
import { plural, size, timeToLive } from '../format.js'
import { element, failure, fill, find, note, say, terms } from '../page.js'
import { elementPages, shownBytes } from './elements.js'
import { typeBadge } from './keys.js'
import { latestOnly } from './latest.js'
import { argument, bytesOfReply, head, read, wholeValue } from './store.js'

const beginKey = latestOnly()

export async function showKey({ db, key }) {
  const isLatest = beginKey()
  find('#open-key').hidden = !key
  if (!key) return
  say('#key-name', wholeName(key))
  fill(find('#found'), note('Reading the key…'))
  const parts = await describe(db, key).catch((error) => [failure(error)])
  if (isLatest()) fill(find('#found'), ...parts)
}

async function describe(db, key) {
  const [found, place] = await Promise.all([head(db, key), placeOf(key)])
  if (!found) return [element('dl', {}, ...terms({ Place: place })), note(`Database ${db} has no such key.`)]

  const isString = found.type === 'string'
  const [stored, content] = await Promise.all([
    storedSize(db, key, isString).catch(() => 'unknown'),
    (isString ? stringValue(db, key) : elementPages(db, key)).catch(failure),
  ])
  const figures = terms({
    Type: typeBadge(found.type),
    Size: stored,
    'Time to live': timeToLive(found.ttl_ms),
    Version: found.version,
    Place: place,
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
  const [length, beginning] = await read(db, ['STRLEN', argument(key)], ['GETRANGE', argument(key), 0, shownBytes - 1])
  const about = length > shownBytes ? `The first ${size(shownBytes)} of ${size(length)}` : `Value of ${plural(length, 'byte')}`
  const status = element('span', {}, about)
  const button = element('button', {}, 'Download')
  button.onclick = () => download(db, key).catch((error) => fill(status, error.message))
  return element('div', {},
    element('div', { className: 'bar' }, status, button),
    element('pre', { tabIndex: 0 }, escapeValue(bytesOfReply(beginning))))
}

async function download(db, key) {
  const href = URL.createObjectURL(await wholeValue(db, key))
  element('a', { href, download: 'value.bin' }).click()
  URL.revokeObjectURL(href)
}
