// The reply to a Redis command as text. It looks like JSON, with the escapes of the rest of the page.

import { fromText } from '../bytes.js'
import { quote, quoteValue } from '../escape.js'
import { size } from '../format.js'
import { Literal, parseInOrder } from './json.js'
import { shownBytes } from './value.js'

// longestAnswer is the most bytes that the page reads of an answer.
export const longestAnswer = 256 << 10

// formatReply returns the reply in an answer of the node, or the beginning of a long one.
export async function formatReply({ body, cut }) {
  const [reply] = parseInOrder(await body.text()).get('replies')
  const text = format(reply, '', quoteValue)
  if (!cut && text.length <= shownBytes) return text
  const beginning = text.slice(0, shownBytes).replace(/[\ud800-\udbff]$/, '') // that is half of a character
  return `Reply truncated to about ${size(shownBytes)}:\n${beginning}...`
}

// format returns a reply as text, with quoteString if it is a string. The items of a list and the keys
// of a map may be names, so they get the stricter quote.
function format(reply, indent, quoteString) {
  if (reply instanceof Literal) return reply.text
  if (typeof reply === 'string') return quoteString(fromText(reply))

  const inner = `${indent}  `
  const block = (open, lines, close) => lines.length ? `${open}\n${inner}${lines.join(`,\n${inner}`)}\n${indent}${close}` : open + close
  if (Array.isArray(reply)) return block('[', reply.map((item) => format(item, inner, quote)), ']')
  if (hasOnly(reply, '$base64')) return quoteString(decodeBase64(reply.get('$base64')))
  if (hasOnly(reply, '$error')) return `(error) ${reply.get('$error')}`
  const pairs = hasOnly(reply, '$pairs') ? reply.get('$pairs') : [...reply]
  const line = ([key = '', value = '']) => `${format(key, inner, quote)}: ${format(value, inner, quoteValue)}` // a cut may leave half a pair
  return block('{', pairs.map(line), '}')
}

const hasOnly = (fields, name) => fields.size === 1 && fields.has(name)

// decodeBase64 leaves out an incomplete group of four characters, which an answer that is cut may end with.
const decodeBase64 = (text) => atob(text.slice(0, text.length - text.length % 4))
