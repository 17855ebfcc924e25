// How the page shows what users have stored. The rules are those of kvctl on a terminal: a character that
// is invisible or changes the direction of text, and a byte that is not UTF-8, get the escapes of Go.

import { fromText, hex, toText } from './bytes.js'

// nameLimit is the number of bytes after which a name is shortened.
export const nameLimit = 100

const shortEscapes = { '\x07': 'a', '\b': 'b', '\f': 'f', '\n': 'n', '\r': 'r', '\t': 't', '\v': 'v', '"': '"', '\\': '\\' }
const escapedBy = { '/': '/', ...Object.fromEntries(Object.entries(shortEscapes).map(([c, letter]) => [letter, c])) }

// invisible matches characters that draw nothing, although Go counts some of them as printable.
const invisible = /[\p{Default_Ignorable_Code_Point}\u2800]/u.source

// withinEmoji matches at an invisible character that only shapes an emoji.
const withinEmoji = [
  /(?<=\p{Extended_Pictographic})\ufe0f/u, // it asks for the colored form
  /(?<=[\d#*])\ufe0f\u20e3/u, // it is part of a keycap
  /(?<=[\p{Extended_Pictographic}\p{Emoji_Modifier}\ufe0f])\u200d\p{Extended_Pictographic}/u, // it joins two emoji
].map((form) => form.source).join('|')

// unsafeInQuotes matches what strconv.Quote escapes, and all that is invisible. unsafeInText leaves
// quotes, line ends, tabs, all blanks and emoji alone.
const printable = '\\p{L}\\p{M}\\p{N}\\p{P}\\p{S}'
const unsafeInQuotes = new RegExp(`["\\\\]|[^${printable} ]|${invisible}`, 'gu')
const unsafeInQuotedValue = new RegExp(`(?!${withinEmoji})(?:${unsafeInQuotes.source})`, 'gu')
const unsafeInText = new RegExp(`(?!${withinEmoji})(?:[^${printable}\\p{Zs}\\n\\t]|${invisible})`, 'gu')

// The forms of one character in UTF-8, without overlong forms and surrogates.
const utf8Forms = [
  '[\\x00-\\x7f]',
  '[\\xc2-\\xdf][\\x80-\\xbf]',
  '\\xe0[\\xa0-\\xbf][\\x80-\\xbf]',
  '[\\xe1-\\xec\\xee\\xef][\\x80-\\xbf]{2}',
  '\\xed[\\x80-\\x9f][\\x80-\\xbf]',
  '\\xf0[\\x90-\\xbf][\\x80-\\xbf]{2}',
  '[\\xf1-\\xf3][\\x80-\\xbf]{3}',
  '\\xf4[\\x80-\\x8f][\\x80-\\xbf]{2}',
]
const textOrByte = new RegExp(`((?:${utf8Forms.join('|')}){1,1000})|[^]`, 'g')

function escapeCharacter(character) {
  const code = character.codePointAt(0)
  if (character in shortEscapes) return `\\${shortEscapes[character]}`
  if (code < 0x80) return `\\x${hex(code, 2)}`
  return code < 0x10000 ? `\\u${hex(code, 4)}` : `\\U${hex(code, 8)}`
}

// decode turns bytes into text. It escapes the unsafe characters, and the bytes that are not UTF-8.
// Each escape passes through mark.
function decode(bytes, unsafe, mark = (escape) => escape) {
  return bytes.replace(textOrByte, (byte, valid) => {
    if (valid === undefined) return mark(`\\x${hex(byte.charCodeAt(0), 2)}`)
    return toText(valid).replace(unsafe, (character) => mark(escapeCharacter(character)))
  })
}

// escapeText makes a text safe to show. It does not change a text that is already escaped.
export const escapeText = (text) => text.replace(unsafeInText, escapeCharacter)

// splitAtEscapes is like escapeText, for bytes. It returns the result in parts: text at the even
// indexes, and escapes at the odd ones. NUL can separate the parts, because it is always escaped itself.
export function splitAtEscapes(bytes) {
  const marked = decode(bytes, unsafeInText, (escape) => `\0${escape}\0`)
  return marked.replaceAll('\0\0', '').split('\0')
}

// quote returns bytes as a string literal of Go.
export const quote = (bytes) => `"${decode(bytes, unsafeInQuotes)}"`

// quoteValue is like quote, but leaves emoji whole.
export const quoteValue = (bytes) => `"${decode(bytes, unsafeInQuotedValue)}"`

// wholeName returns a key, a field or a member. It has quotes unless it is one printable word.
// A word that begins with an apostrophe has them too, because a command would take that for a quote.
export function wholeName(bytes) {
  const quoted = quote(bytes)
  return /^"(?!')[^\\ ]+"$/.test(quoted) ? quoted.slice(1, -1) : quoted
}

// shortName is like wholeName, but shortens a long name. The dots follow the closing quote, so no
// whole name looks like a shortened one.
export const shortName = (bytes) => bytes.length > nameLimit ? `${quote(bytes.slice(0, nameLimit))}...` : wholeName(bytes)

// unquote reverses quote, and also knows the escapes of JSON. It throws an error at any other escape.
export function unquote(quoted) {
  const escapes = /((?:\\u[\da-fA-F]{4})+)|\\U(000[\da-fA-F]{5}|0010[\da-fA-F]{4})|\\x([\da-fA-F]{2})|\\([^]?)/g
  return fromText(quoted.slice(1, -1)).replace(escapes, (_, units, codePoint, byte, letter) => {
    if (units) return fromText(JSON.parse(`"${units}"`)) // two units may be one character
    if (codePoint) return fromText(String.fromCodePoint(parseInt(codePoint, 16)))
    if (byte) return String.fromCharCode(parseInt(byte, 16))
    if (letter in escapedBy) return escapedBy[letter]
    throw new Error(`${quoted} contains an invalid escape sequence. Use Go or JSON escapes, such as \\n, \\xff and \\\\.`)
  })
}

// parseName returns the bytes of a name that the user has typed, or copied from the page.
export const parseName = (text) => /^".*"$/.test(text) ? unquote(text) : fromText(text)
