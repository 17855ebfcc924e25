// The reply to a Redis command as text. It looks like JSON, with the escapes of the rest of the page.

import { quote } from '../escape.js'
import { size } from '../format.js'
import { shownBytes } from './elements.js'
import { bytesOfReply } from './store.js'

// longestAnswer is the most bytes that the page reads of an answer.
export const longestAnswer = 256 << 10

// Digits is a number as the node has written it. JavaScript would round a large one.
class Digits {
  constructor(text) {
    this.text = text
  }
}

const keepDigits = (_, value, context) => typeof value === 'number' ? new Digits(context?.source ?? String(value)) : value

// formatReply returns the reply in an answer of the node. Of an answer that is cut, it returns the
// beginning of the JSON.
export async function formatReply({ body, cut }) {
  const json = await body.text()
  const text = cut ? json : format(JSON.parse(json, keepDigits).replies[0], '')
  if (!cut && text.length <= shownBytes) return text
  return `The reply is long. These are about its first ${size(shownBytes)}:\n${text.slice(0, shownBytes)}...`
}

function format(reply, indent) {
  if (reply instanceof Digits) return reply.text
  if (reply === null || typeof reply === 'boolean') return String(reply)
  if (typeof reply === 'string' || onlyField(reply) === '$base64') return quote(bytesOfReply(reply))
  if (onlyField(reply) === '$error') return `(error) ${reply.$error}`

  const inner = `${indent}  `
  const block = (open, lines, close) => lines.length ? `${open}\n${inner}${lines.join(`,\n${inner}`)}\n${indent}${close}` : open + close
  if (Array.isArray(reply)) return block('[', reply.map((item) => format(item, inner)), ']')
  const pairs = onlyField(reply) === '$pairs' ? reply.$pairs : Object.entries(reply)
  return block('{', pairs.map(([key, value]) => `${format(key, inner)}: ${format(value, inner)}`), '}')
}

// onlyField returns the name of the field of an object that has just one.
function onlyField(object) {
  const names = Object.keys(object)
  return names.length === 1 ? names[0] : undefined
}
