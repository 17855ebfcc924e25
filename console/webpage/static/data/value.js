// Values on the page.

import { cutAt } from '../bytes.js'
import { splitAtEscapes } from '../escape.js'
import { element } from '../page.js'

// shownBytes is the most that the page shows of one value. A browser needs long to lay out more.
export const shownBytes = 64 << 10
// previewBytes is the most that a row of a table shows of one value.
export const previewBytes = 100

// markedValue returns an element with a value. Its escapes have their own style, so that the byte 0xFF
// looks different from the four characters \xff.
export function markedValue(bytes) {
  const shown = element('span')
  for (const [index, part] of splitAtEscapes(bytes).entries()) {
    const isEscape = index % 2 === 1
    shown.append(isEscape ? element('mark', {}, part) : part)
  }
  return shown
}

// preview is like markedValue, but shortens a long value.
export function preview(bytes) {
  const shown = markedValue(cutAt(bytes, previewBytes))
  if (bytes.length > previewBytes) shown.append('...')
  return shown
}
