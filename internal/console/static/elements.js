// The elements of a collection, one page at a time.

import { ask } from './api.js'
import { brief, element, expiry, plural, table } from './page.js'

const field = (e) => brief(e.field, e.field_base64)
const value = (e) => brief(e.value, e.value_base64)

// columns has the titles for each type, and the cells of an element with its index.
const columns = {
  hash: [['Field', 'Value'], (e) => [field(e), value(e)]],
  list: [['Index', 'Value'], (e, index) => [index, value(e)]],
  set: [['Member'], (e) => [value(e)]],
  zset: [['Member', 'Score'], (e) => [value(e), e.score]],
  stream: [['ID', 'Fields'], (e) => [e.id, e.fields.map((f) => `${field(f)}: ${value(f)}`).join('\n')]],
}

const fetchPage = (key, cursor = '') => ask(`/v1/elements/${encodeURIComponent(key)}?${new URLSearchParams({ cursor })}`)

// showElements returns the type of a collection, and its first elements.
export async function showElements(key) {
  const page = await fetchPage(key)
  const about = `${page.type}, ${plural(page.length, 'element')}, version ${page.version}${expiry(page.ttl_ms)}`
  return [element('p', { textContent: about }), ...showPage(key, page, 0)]
}

// showPage returns a table of elements, and a button for the next ones. first is the index of the first.
function showPage(key, page, first) {
  const [titles, cells] = columns[page.type]
  const rows = page.elements.map((e, i) => cells(e, first + i))
  const parts = rows.length ? [table(titles, rows)] : []
  if (!page.cursor) return parts

  const failure = element('span')
  const button = element('button', { textContent: 'More' })
  const rest = element('p', {}, button, ' ', failure)
  button.onclick = async () => {
    button.disabled = true
    try {
      const next = await fetchPage(key, page.cursor)
      const note = next.version === page.version ? [] : [element('p', { textContent: 'The collection has changed, so elements may be missing or repeated.' })]
      rest.replaceWith(...note, ...showPage(key, next, first + rows.length))
    } catch (error) {
      failure.textContent = error.message
      button.disabled = false
    }
  }
  return [...parts, rest]
}
