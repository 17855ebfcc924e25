// A reader of JSON for the replies to commands. JSON.parse would round large numbers, sort fields such
// as "10" and "2", and refuse an answer that the page has cut.

// Literal is a number, true, false or null, as the node has written it.
export class Literal {
  constructor(text) {
    this.text = text
  }
}

// A token is a string, a bracket or a literal. The last string may end anywhere, also within an escape.
const token = /"((?:[^"\\]|\\u[\da-fA-F]{4}|\\[^u])*)(?:"|.*)|[[\]{}]|[\w.+-]+/g

// parseInOrder returns a string, a Literal, an array, or a Map for an object. If the text ends early,
// it returns what the text has so far.
export function parseInOrder(json) {
  const tokens = json.matchAll(token)

  // readValue returns undefined at a closing bracket, and at the end of the text.
  function readValue() {
    const [text, content] = tokens.next().value ?? []
    if (text === undefined || text === ']' || text === '}') return undefined
    if (text === '[') return readItems()
    if (text === '{') return readFields()
    return content === undefined ? new Literal(text) : JSON.parse(`"${content}"`)
  }

  function readItems() {
    const items = []
    for (let item = readValue(); item !== undefined; item = readValue()) items.push(item)
    return items
  }

  function readFields() {
    const items = readItems()
    const fields = new Map()
    for (let i = 0; i + 1 < items.length; i += 2) fields.set(items[i], items[i + 1])
    return fields
  }

  return readValue()
}
