// The data on the move, and how an operator holds it back.

import { ask } from '../api.js'
import { duration, number, plural, size } from '../format.js'
import { confirmed, element, fill, find, libraryOnly, say, table } from '../page.js'
import { holds } from './capacity.js'

const megabyte = 1e6

const kinds = {
  copy: (node) => `Add replica on ${node}`,
  hand_over: (node) => `Hand over primary to ${node}`,
  release: (node) => `Remove replica from ${node}`,
}

// libraryThrottle has the limits of an application whose copies the library makes. Otherwise it is undefined.
let libraryThrottle

// progressOf returns the cells for the progress, the rate and the time left of a copy.
function progressOf(c) {
  const rate = c?.rate >= 1 ? `${size(c.rate)}/s` : ''
  if (c?.total) return [`${size(c.bytes)} of ${size(c.total)}`, rate, c.eta_seconds ? `${Math.ceil(c.eta_seconds)} s` : '']
  if (c?.behind) return [`${plural(c.behind, 'entry', 'entries')} behind`, '', '']
  return [c?.bytes ? size(c.bytes) : '', rate, '']
}

const phaseOf = (c) => c.phase === 'in the hook' ? `hook running for ${Math.floor(c.seconds)} s, source ${c.source}` : c.phase

// drawRebalance shows one bar for all migrations, or none if the cluster reports no rebalance.
export function drawRebalance(r) {
  find('#rebalance').hidden = !r
  if (!r) return
  const almost = 0.99 // the bar is full only when all replicas are in sync
  const share = r.total ? Math.min(r.bytes / r.total, almost) : r.copies / r.total_copies
  const parts = [`${Math.floor(share * 100)}%`]
  if (r.total) parts.push(`${size(r.bytes)} of ${size(r.total)}`)
  parts.push(`${number(r.copies)} of ${plural(r.total_copies, 'replica')}`)
  if (r.rate >= 1) parts.push(`${size(r.rate)}/s`)
  if (r.eta_seconds && !r.paused) parts.push(`${duration(Math.ceil(r.eta_seconds))} left`)
  if (r.throttle_bytes_per_second) parts.push(`throttled to ${size(r.throttle_bytes_per_second)}/s per node`)
  find('#rebalance progress').value = share
  say('#rebalance span', parts.join(' · '))
}

// drawMoves lists what the cluster still moves. copies are those that the nodes are receiving.
// Moves that wait for the same reason share a row. Those in progress are first.
export function drawMoves({ paused, moves, throttle }, copies) {
  libraryThrottle = throttle
  find('#throttle').hidden = libraryOnly && !throttle
  const receives = new Map(copies.map((c) => [`${c.partition} ${c.node}`, c]))
  const rows = new Map()
  for (const m of moves) {
    const c = m.kind === 'copy' && receives.get(`${m.partition} ${m.node}`)
    const what = kinds[m.kind](m.node)
    const progress = progressOf(c?.phase === 'waiting' && !c.bytes ? undefined : c)
    const waiting = c ? c.waiting : m.waiting
    const state = waiting ? `waiting: ${waiting}` : c ? phaseOf(c) : libraryOnly ? 'in progress' : 'starting'
    const same = progress[0] ? m.partition : `${what} ${state}`
    if (rows.has(same)) rows.get(same)[0] += `, ${m.index}`
    else rows.set(same, [`${m.index}`, what, ...progress, state])
  }
  say('#still', `${paused ? 'Rebalancing is paused.' : ''}${rows.size ? '' : ' No migrations in progress.'}`.trim())
  const titles = ['Partition', 'Operation', 'Progress', 'Rate', 'ETA', 'Status']
  const sorted = [...rows.values()].sort((a, b) => !a[2] - !b[2])
  find('#moves').replaceChildren(...rows.size ? [table(titles, sorted)] : [])
  find('#pause').textContent = paused ? 'Resume' : 'Pause…'
}

export function watchMoves(act) {
  find('#pause').addEventListener('click', (event) => act(async () => {
    if (event.target.textContent === 'Resume') return ask('/moves/resume', { method: 'POST' })
    const text = 'Under-replicated partitions still get new replicas. All other migrations wait until you resume.'
    if (await confirmed('Pause rebalancing?', text, [], 'Pause')) await ask('/moves/pause', { method: 'POST' })
  }))
  find('#throttle').addEventListener('click', () => act(async () => {
    const input = element('input', { name: 'rate', type: 'number', min: 0.1, step: 'any' })
    const text = 'The limit applies per node, separately to inbound and outbound migration traffic. Leave the field empty to restore the rate and concurrency limits configured on each node.'
    if (!await confirmed('Throttle rebalancing', text, [element('label', {}, 'Maximum rate (MB/s) ', input)], 'Apply')) return
    const rate = input.valueAsNumber
    await setThrottle(Number.isNaN(rate) ? undefined : { bytes_per_second: Math.round(rate * megabyte) })
  }))
}

// setThrottle changes the limits of all nodes, or removes them. With the library alone, they are an
// entry of the cluster's metadata.
function setThrottle(change) {
  const path = libraryOnly ? `/metadata/${encodeURIComponent('kvstore/migration')}` : '/v1/migrations/throttle'
  if (!change) return ask(path, { method: 'DELETE' })
  const body = libraryOnly ? { value: JSON.stringify({ ...libraryThrottle?.override, ...change }) } : change
  return ask(path, { method: 'PUT', body })
}

// showPartition says where the copies of a partition are, and lets an operator compare or move
// them.
export async function showPartition(id, state, act) {
  const copies = state.nodes.flatMap((n) => n.copies.filter((c) => c.partition === id).map((c) => ({ node: n.id, ...c })))
  const others = state.nodes.filter((n) => n.alive && !copies.some((c) => c.node === n.id)).map((n) => n.id)
  const select = (ids) => element('select', {}, ...ids.map((node) => element('option', { textContent: node })))
  const [from, to] = [select(copies.map((c) => c.node)), select(others)]
  const result = element('p', { role: 'status' })
  const verify = element('button', { type: 'button', textContent: 'Verify replicas', onclick: async () => {
    fill(result, 'Checking replica consistency. This can take several minutes.')
    try {
      const found = await ask(`/v1/partitions/${id}/verify`, { method: 'POST', patience: 600e3 })
      const states = found.copies.map((c) => `${c.node}: ${c.state}, ${plural(c.items, 'stored record')}`).join('; ')
      const damage = found.damaged_count ? `. Corrupted on all replicas: ${plural(found.damaged_count, 'collection')}. Run "kvctl partition verify" for details.` : ''
      fill(result, states, damage)
    } catch (error) {
      fill(result, error.message)
    }
  } })
  const move = others.length ? element('p', {}, 'Move replica from ', from, ' to ', to) : element('p', { textContent: 'No replica can be moved, because every live node already holds one.' })
  const roles = copies.map((c) => `${c.node} ${c.role === 'primary' ? 'is the primary' : c.role === 'replica' ? 'is a follower' : 'is a learner'}`).join(', ')
  const why = copies[0]?.blocked ? ` Unavailable for writes: ${copies[0].blocked}.` : ''
  const usage = state.usage.get(id)
  if (await confirmed(id, `${usage ? `${holds(usage)}. ` : ''}${roles}.${why}`, libraryOnly ? [move] : [verify, result, move], others.length ? 'Move' : '')) {
    await act(() => ask(`/partitions/${id}/move`, { method: 'POST', body: { from: from.value, to: to.value } }))
  }
}
