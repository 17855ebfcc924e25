// The warnings of the cluster and of its nodes.

import { byID } from '../format.js'

// warningText has each warning once, with the nodes that give it.
export function warningText(warnings, nodeCount) {
  const paragraphs = warnings.filter((w) => w.cluster).map((w) => `Warning: ${w.message}`)
  const nodes = new Map()
  for (const w of warnings.filter((w) => !w.cluster)) {
    if (!nodes.has(w.message)) nodes.set(w.message, new Set())
    nodes.get(w.message).add(w.node)
  }
  for (const [message, ids] of nodes) {
    const all = ids.size > 1 && ids.size === nodeCount
    const from = all ? `all ${nodeCount} nodes` : [...ids].sort(byID).join(', ')
    paragraphs.push(`Warning from ${from}: ${message}`)
  }
  return paragraphs.join('\n\n')
}
