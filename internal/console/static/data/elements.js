// The elements of a collection, one page at a time.

import { fromAPI } from '../bytes.js'
import { escapeValue, nameLimit, shortName, wholeName } from '../escape.js'
import { number, plural, size } from '../format.js'
import { element, failure, fill, note, table } from '../page.js'
import { elements } from './store.js'

// shownBytes is the most that the page shows of one value. A browser needs long to lay out more.
export const shownBytes = 64 << 10
// shownFields is the most fields that the page shows of one entry of a stream.
const shownFields = 100

const shortValue = (bytes) => escapeValue(bytes.slice(0, nameLimit)) + (bytes.length > nameLimit ? '...' : '')

const field = (e) => expandable(e.field, e.field_base64, shortName, wholeName)
const member = (e) => expandable(e.value, e.value_base64, shortName, wholeName)
const value = (e) => expandable(e.value, e.value_base64, shortValue, escapeValue)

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
    fill(shown, long(bytes.slice(0, shownBytes)))
    if (bytes.length > shownBytes) shown.append(element('small', {}, `... (the first ${size(shownBytes)})`))
  }
  shown.append(' ', element('button', { className: 'more', onclick: expand }, 'more'))
  return shown
}

// elementPages returns the first page of a collection, with buttons that turn the pages.
export async function elementPages(db, key) {
  const status = element('span')
  const previous = element('button', { id: 'previous-elements' }, 'Previous')
  const next = element('button', { id: 'next-elements' }, 'Next')
  const remark = element('div')
  const rows = element('div', { id: 'elements', className: 'scrolls', tabIndex: 0 })
  let version

  // A cursor leads only forward. So a position also has the position of the page before it, and the
  // index of its first element.
  async function open(position) {
    const page = await elements(db, key, position.cursor)
    const [titles, cells] = columns[page.type]
    const end = position.index + page.elements.length
    version ??= page.version
    fill(status, page.elements.length ? `${number(position.index + 1)} to ${number(end)} of ${plural(page.length, 'element')}` : 'This page is empty')
    fill(remark, page.version === version ? '' : note('The collection has changed, so elements may be missing or repeated.'))
    fill(rows, table(titles, page.elements.map((e, i) => cells(e, position.index + i))))
    rows.dataset.type = page.type
    rows.scrollTop = 0
    leadTo(previous, position.earlier)
    leadTo(next, page.cursor && { cursor: page.cursor, index: end, earlier: position })
  }

  function leadTo(button, position) {
    button.disabled = !position
    button.onclick = async () => {
      if (rows.ariaBusy === 'true') return
      rows.ariaBusy = true
      await open(position).catch((error) => fill(remark, failure(error)))
      rows.ariaBusy = false
    }
  }

  await open({ cursor: '', index: 0 })
  return element('div', {}, element('div', { className: 'bar' }, status, previous, next), remark, rows)
}
