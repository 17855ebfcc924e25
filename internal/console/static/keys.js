// Look up a key, or list the keys with a prefix.

import { ask, Refused } from './api.js'
import { showElements } from './elements.js'
import { brief, bytes, element, expiry, find, libraryOnly, table } from './page.js'

const shown = 64 << 10
const pageKeys = 100

export function watchForm() {
  find('#find').addEventListener('submit', async (event) => {
    event.preventDefault()
    const key = event.target.elements.key.value
    const found = find('#found')
    try {
      const parts = await (event.submitter?.value === 'prefix' ? list(key) : look(key))
      found.replaceChildren(...parts.length ? parts : ['There is no such key.'])
    } catch (error) {
      found.textContent = error.message
    }
  })
}

async function look(key) {
  if (!key) return ['Type a key.']
  const place = await ask(`/partitions/key?key=${encodeURIComponent(key)}`)
  const where = element('p', { textContent: `${place.partition.id}, primary on ${place.primary?.id ?? place.partition.primary}, complete copies on ${place.partition.in_sync.map((m) => m.node).join(', ')}` })
  if (libraryOnly) return [where]
  let answer
  try {
    answer = await ask(`/v1/kv/${encodeURIComponent(key)}`, { raw: true })
  } catch (error) {
    if (error.details?.reason === 'wrong_type') return [where, ...await showElements(key)]
    if (error instanceof Refused) return [where, element('p', { textContent: error.message })]
    throw error
  }
  const value = await answer.blob()
  const about = `${bytes(value.size)}, version ${answer.headers.get('Clusterkit-Version')}`
  const ttl = answer.headers.get('Clusterkit-TTL')
  return [where, element('p', { textContent: about + expiry(ttl) }),
    element('pre', { textContent: await value.slice(0, shown).text() + (value.size > shown ? '…' : '') })]
}

// list shows one page of keys. An answer of the node ends with its partition, so a page takes
// several. If one of them fails, the page has the keys so far and the reason.
async function list(prefix, cursor) {
  const items = []
  let failure = ''
  try {
    do {
      const query = new URLSearchParams({ ...cursor ? { cursor, newer: true } : { prefix }, limit: pageKeys - items.length })
      const answer = await ask(`/v1/scan?${query}`)
      items.push(...answer.items.map((i) => [i.key ?? `${i.key_base64} (base64)`, i.type ?? 'string', brief(i.value, i.value_base64), i.version]))
      cursor = answer.cursor
    } while (cursor && items.length < pageKeys)
  } catch (error) {
    if (!cursor) throw error
    failure = error.message
  }
  const keys = items.length ? [table(['Key', 'Type', 'Value', 'Version'], items)] : []
  if (!cursor) return keys
  const rest = element('p', {}, element('button', { textContent: 'More', onclick: async (event) => {
    event.target.disabled = true
    rest.replaceWith(...await list(prefix, cursor))
  } }), ` ${failure}`)
  return [...keys, rest]
}
