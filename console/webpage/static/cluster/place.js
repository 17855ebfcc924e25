// Which nodes hold a key.

import { ask } from '../api.js'
import { toURL } from '../bytes.js'
import { parseName } from '../escape.js'
import { failure, fill, find } from '../page.js'

// placeOf names the partition of a key, and the nodes that hold it.
export async function placeOf(key) {
  const { partition } = await ask(`/partitions/key?key=${toURL(key)}`)
  const complete = partition.in_sync.map((m) => m.node).join(', ')
  const primary = partition.primary ? `primary on ${partition.primary}` : 'no primary'
  return `${partition.id}, ${primary}, in-sync replicas on ${complete}`
}

// watchPlaceForm serves the form of the library, which has no data view.
export function watchPlaceForm() {
  const form = find('#locate')
  form.addEventListener('submit', async (event) => {
    event.preventDefault()
    try {
      const key = parseName(form.elements.key.value)
      fill(find('#place'), key ? await placeOf(key) : 'Enter a key.')
    } catch (error) {
      fill(find('#place'), failure(error))
    }
  })
}
