// The picture of the nodes, and what an operator can do with them.

import { ask } from '../api.js'
import { escapeText } from '../escape.js'
import { plural } from '../format.js'
import { confirmed, element, find, libraryOnly } from '../page.js'
import { figures } from './capacity.js'
import { showPartition } from './moves.js'

const words = { primary: 'primary', replica: 'follower', learner: 'learner' }
// many is the number of partitions from which on the copies are shown without their numbers.
const many = 128
// crowd is the number of nodes above which the cards are small, so that a screen shows most of them.
const crowd = 12
// drawn has the cards on the page by node. A card is only drawn again if more than its figures
// have changed.
const drawn = new Map()
let latest

export function drawNodes(state, act) {
  latest = state
  const cards = state.nodes.map((n) => {
    const seen = JSON.stringify([{ ...n, resources: null }, n.id === state.cluster.leader])
    if (drawn.get(n.id)?.seen !== seen) drawn.set(n.id, { seen, card: card(n, state, act) })
    drawn.get(n.id).card.querySelector('dl').replaceChildren(...figures(n))
    return drawn.get(n.id).card
  })
  cards.forEach((c, i) => c.classList.toggle('first', state.nodes[i].zone !== state.nodes[i - 1]?.zone))
  const nodes = find('#nodes')
  if (cards.length === nodes.children.length && cards.every((c, i) => c === nodes.children[i])) return
  const focused = document.activeElement?.dataset?.action
  nodes.replaceChildren(...cards)
  nodes.classList.toggle('many', state.total > many)
  nodes.classList.toggle('crowd', cards.length > crowd)
  if (focused) nodes.querySelector(`[data-action="${CSS.escape(focused)}"]`)?.focus()
}

function card(node, state, act) {
  const about = [node.condition, node.ip]
  if (node.name !== node.id) about.unshift(node.name)
  if (node.id === state.cluster.leader) about.push('Raft leader')
  else if (node.votes) about.push('voter')
  if (node.draining) about.push('draining')
  const buttons = node.draining ? [button(node, 'Undrain…', () => undrain(act, node))] : [button(node, 'Drain…', () => drain(act, node))]
  if (node.draining && !node.copies.length) buttons.push(button(node, 'Remove…', () => remove(act, node)))
  return element('article', { className: node.alive && !node.silent ? 'node card' : 'node card down', id: `node-${node.id}` },
    element('h3', { textContent: node.id }),
    element('p', { textContent: about.join(' · ') }),
    element('dl'),
    element('div', { className: 'copies', role: 'group', ariaLabel: `${node.id} has ${counts(node.copies)}` }, ...node.copies.map((c) => copy(c, node, act))),
    element('div', { className: 'buttons' }, ...buttons))
}

function counts(copies) {
  const of = (role) => copies.filter((c) => c.role === role).length
  return `${plural(of('primary'), 'primary', 'primaries')}, ${plural(of('replica'), 'follower')} and ${plural(of('learner'), 'learner')}`
}

function copy({ partition, number, role, blocked, copying }, node, act) {
  const e = element('button', { className: `copy ${role}${blocked ? ' stuck' : ''}`, textContent: number, onclick: () => showPartition(partition, latest, act) })
  let title = `${partition}: ${words[role]}`
  if (role === 'learner' && (!libraryOnly || copying?.total)) {
    const share = copying?.total ? Math.min(1, copying.bytes / copying.total) : 0
    const bar = element('i')
    bar.style.height = `${100 * share}%`
    e.prepend(bar)
    title += `, ${Math.round(100 * share)}%`
  }
  if (blocked) title += `. Unavailable for writes: ${blocked}`
  e.title = e.ariaLabel = escapeText(title)
  e.dataset.action = `${partition} ${node.id}`
  return e
}

function button(node, text, onclick) {
  const b = element('button', { textContent: text, onclick, ariaLabel: `${text.replace('…', '')} ${node.id}` })
  b.dataset.action = `${text} ${node.id}`
  return b
}

// drain shows the plan before it moves the data of a node away.
async function drain(act, node) {
  await act(async () => {
    const plan = await ask('/moves/plan', { method: 'POST', body: { drain: [node.id] } })
    const after = plan.nodes.map((n) => element('li', { textContent: `${n.node}: ${plural(n.primaries, 'primary', 'primaries')} and ${plural(n.copies - n.primaries, 'follower')} after the drain` }))
    const text = `${plural(plan.copies, 'replica')} will be migrated to other nodes. You can then remove ${node.id} to decommission it. To shut it down instead, first run "kvctl cluster wait --for balanced".`
    if (await confirmed(`Drain ${node.id}?`, text, [element('ul', {}, ...after)], 'Drain')) await ask(`/nodes/${node.id}/drain`, { method: 'POST' })
  })
}

async function undrain(act, node) {
  await act(async () => {
    const text = 'The cluster will rebalance replicas back onto this node.'
    if (await confirmed(`Undrain ${node.id}?`, text, [], 'Undrain')) await ask(`/nodes/${node.id}/undrain`, { method: 'POST' })
  })
}

async function remove(act, node) {
  await act(async () => {
    const text = 'This node holds no replicas. It will shut down, and can rejoin only as a new node with an empty data directory.'
    if (await confirmed(`Remove ${node.id} from the cluster?`, text, [], 'Remove')) await ask(`/nodes/${node.id}`, { method: 'DELETE' })
  })
}
