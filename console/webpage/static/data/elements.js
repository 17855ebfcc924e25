// The elements of a collection, one page at a time.

import { cutAt, fromAPI } from '../bytes.js'
import { nameLimit, shortName, wholeName } from '../escape.js'
import { number, plural, size } from '../format.js'
import { element, fill, note, table, update } from '../page.js'
import { latestOnly } from './latest.js'
import { isTemporary, readFailure, retryLater } from './retry.js'
import { elements } from './store.js'
import { markedValue, preview, shownBytes } from './value.js'

// shownFields is the most fields that the page shows of one entry of a stream.
const shownFields = 100

const field = (e) => expandable(e.field, e.field_base64, shortName, wholeName)
const member = (e) => expandable(e.value, e.value_base64, shortName, wholeName)
const value = (e) => expandable(e.value, e.value_base64, preview, markedValue)

// columns has the titles for each type, and the cells of an element with its index.
const columns = {
  hash: [['Field', 'Value'], (e) => [field(e), value(e)]],
  list: [['Index', 'Value'], (e, index) => [index, value(e)]],
  set: [['Member'], (e) => [member(e)]],
  zset: [['Member', 'Score'], (e) => [member(e), e.score]],
  stream: [['ID', 'Fields'], (e) => [e.id, fieldsOf(e)]],
}

function fieldsOf({ fields }) {
  const lines = fields.slice(0, shownFields).map((f) => element('div', {}, field(f), ': ', value(f)))
  if (fields.length > shownFields) lines.push(element('small', {}, `and ${plural(fields.length - shownFields, 'more field')}`))
  return lines
}

// expandable shows the short form of some bytes. If these are long, a button shows the long form.
function expandable(text, base64, short, long) {
  const beginning = fromAPI(text, base64, nameLimit + 1)
  const shown = element('span', { className: 'name' }, short(beginning))
  if (beginning.length <= nameLimit) return shown
  const expand = () => {
    const bytes = fromAPI(text, base64, shownBytes + 1)
    fill(shown, long(cutAt(bytes, shownBytes)))
    if (bytes.length > shownBytes) shown.append(element('small', {}, `... (truncated to ${size(shownBytes)})`))
  }
  shown.append(' ', element('button', { className: 'more', onclick: expand }, 'Show more'))
  return shown
}

// A cursor leads only forward. So a position also has the position of the page before it, and the
// index of its first element.
const firstPosition = { cursor: '', index: 0 }

// elementPages returns a page of a collection, with buttons that turn the pages. It records the position
// of the page in bookmark, and the version of the first page. A later call with that bookmark opens the
// same page, if it still exists.
export async function elementPages(db, key, bookmark) {
  const status = element('span')
  const previous = element('button', { id: 'previous-elements' }, 'Previous')
  const next = element('button', { id: 'next-elements' }, 'Next')
  const remark = element('div')
  const rows = element('div', { id: 'elements', className: 'scrolls', tabIndex: 0 })
  const beginTurn = latestOnly()

  function draw(position, page) {
    const [titles, cells] = columns[page.type]
    const end = position.index + page.elements.length
    bookmark.position = position
    if (position === firstPosition) bookmark.version = page.version
    fill(status, page.elements.length ? `${number(position.index + 1)} to ${number(end)} of ${plural(page.length, 'element')}` : 'This page is empty')
    fill(remark, page.version === bookmark.version ? '' : note('The collection has changed since the first page was loaded. Elements may be missing or duplicated.'))
    fill(rows, table(titles, page.elements.map((e, i) => cells(e, position.index + i))))
    rows.dataset.type = page.type
    rows.scrollTop = 0
    leadTo(previous, position.earlier)
    leadTo(next, page.cursor && { cursor: page.cursor, index: end, earlier: position })
  }

  function drawGone() {
    fill(status, 'No elements')
    fill(remark, readFailure(new Error('This key was deleted or has expired.')))
    fill(rows)
    leadTo(previous, undefined)
    leadTo(next, undefined)
  }

  async function turnTo(position) {
    const isLatest = beginTurn()
    rows.ariaBusy = true
    try {
      const page = await elements(db, key, position.cursor)
      if (page.version) draw(position, page)
      else drawGone() // only the first page of an absent key has the status 404
    } catch (error) {
      if (error.status === 404) drawGone()
      else update(remark, readFailure(error))
      retryLater(error, () => isLatest() && rows.isConnected, () => turnTo(position))
    }
    rows.ariaBusy = false
  }

  function leadTo(button, position) {
    button.ariaDisabled = !position // a disabled button would lose the focus
    button.onclick = () => {
      if (position && rows.ariaBusy !== 'true') turnTo(position)
    }
  }

  const { position, page } = await reopen(db, key, bookmark.position)
  draw(position, page)
  return element('div', {}, element('div', { className: 'bar' }, status, previous, next), remark, rows)
}

// reopen returns the page at a position. It returns the first page if the collection now ends before
// that position, or if the node refuses its cursor.
async function reopen(db, key, position = firstPosition) {
  if (position !== firstPosition) {
    try {
      const page = await elements(db, key, position.cursor)
      if (page.elements.length) return { position, page }
    } catch (error) {
      if (isTemporary(error)) throw error
    }
  }
  return { position: firstPosition, page: await elements(db, key, firstPosition.cursor) }
}
