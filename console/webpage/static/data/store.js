// What the data view reads from the store. Keys are byte strings, and db is the number of a database.

import { ask, Refused } from '../api.js'
import { fromAPI, toURL } from '../bytes.js'
import { expiryOf } from './countdown.js'

// A node may take ten seconds for a page of a sorted scan.
const patience = 12e3

// argument returns bytes as an argument of a Redis command.
export const argument = (bytes) => ({ $base64: btoa(bytes) })

// bytesOfReply returns the bytes of a reply that is a string.
export const bytesOfReply = (reply) => typeof reply === 'string' ? fromAPI(reply) : atob(reply.$base64)

// read runs Redis commands that change nothing, and returns their replies.
export async function read(db, ...commands) {
  const answer = await ask(`/v1/commands?db=${db}`, { method: 'POST', body: { commands }, reads: true, patience })
  return answer.replies
}

// head returns the type, the version and the expiry of a key, or undefined if it is absent.
export async function head(db, key) {
  const body = { commands: [{ op: 'head', key_base64: btoa(key) }] }
  const answer = await ask(`/v1/batch?db=${db}`, { method: 'POST', body, reads: true, patience })
  const [result] = answer.results
  return result.found ? { type: 'string', ...result, expiry: expiryOf(result) } : undefined
}

function rangeQuery(db, bounds) {
  const query = new URLSearchParams({ db })
  for (const [name, bytes] of Object.entries(bounds)) {
    if (bytes) query.set(`${name}_base64`, btoa(bytes))
  }
  return query
}

const scannedKey = (item) => ({ type: item.type ?? 'string', key: fromAPI(item.key, item.key_base64), expiry: expiryOf(item) })

// scan returns up to limit keys in order, with their types and expiries. An answer of the node
// may end early, so that can take several requests.
export async function scan(db, { prefix, start, end, reverse = false }, limit) {
  const items = []
  let query = `${rangeQuery(db, { prefix, start, end })}&sorted=true&reverse=${reverse}`
  while (items.length < limit) {
    const answer = await ask(`/v1/scan?${query}&values=false&limit=${limit - items.length}`, { patience })
    items.push(...answer.items.map(scannedKey))
    if (!answer.cursor) break
    query = new URLSearchParams({ db, cursor: answer.cursor })
  }
  return items
}

// count returns the number of keys with a prefix, but at most limit.
export async function count(db, prefix, limit) {
  const answer = await ask(`/v1/count?${rangeQuery(db, { prefix })}&limit=${limit}`, { patience })
  return answer.count
}

// pathOf returns a key as a part of a path. A browser resolves the parts "." and "..", however they are encoded.
function pathOf(key) {
  if (key === '.' || key === '..') throw new Refused(`Browsers cannot use the key "${key}" in a URL path. Use "Run a command" to read it.`)
  return toURL(key)
}

// elements returns the page of a collection at a cursor. The first page has the cursor ''.
export async function elements(db, key, cursor) {
  return ask(`/v1/elements/${pathOf(key)}?${new URLSearchParams({ db, cursor })}`, { patience })
}

// wholeValue returns the value of a string as a Blob.
export async function wholeValue(db, key) {
  const answer = await ask(`/v1/kv/${pathOf(key)}?db=${db}`, { raw: true, patience })
  return answer.body
}
