// Keys and values are bytes, which need not be UTF-8. The page holds them as byte strings, in which
// each character stands for one byte, as in the result of atob.

const encoder = new TextEncoder()
const decoder = new TextDecoder('utf-8', { ignoreBOM: true })

// fromText returns the bytes of a text in UTF-8.
export const fromText = (text) => Array.from(encoder.encode(text), (byte) => String.fromCharCode(byte)).join('')

// toText decodes bytes that are valid UTF-8.
export const toText = (bytes) => decoder.decode(Uint8Array.from(bytes, (c) => c.charCodeAt(0)))

// fromAPI returns the bytes that the API sends either as text or in base64. With a limit, it returns
// at least that many and decodes little more, so that a large value costs no time.
export function fromAPI(text, base64, limit = Infinity) {
  if (base64 === undefined) return fromText((text ?? '').slice(0, limit + 1))
  return atob(base64.slice(0, 4 * Math.ceil(limit / 3)))
}

// cutAt returns the first limit bytes, or up to three fewer, so that it does not divide a character.
export function cutAt(bytes, limit) {
  if (bytes.length <= limit) return bytes
  const incompleteCharacter = /(?:[\xc2-\xdf]|[\xe0-\xef][\x80-\xbf]?|[\xf0-\xf4][\x80-\xbf]{0,2})$/
  return bytes.slice(0, limit).replace(incompleteCharacter, '')
}

export const hex = (number, digits) => number.toString(16).padStart(digits, '0')

// toURL encodes bytes for a path, a query or a fragment.
export const toURL = (bytes) => bytes.replace(/[^\w.~:-]/g, (c) => `%${hex(c.charCodeAt(0), 2).toUpperCase()}`)

// fromURL reverses toURL. A percent sign without two hexadecimal digits stands for itself.
export const fromURL = (text) => fromText(text).replace(/%([\da-f]{2})/gi, (_, digits) => String.fromCharCode(parseInt(digits, 16)))
