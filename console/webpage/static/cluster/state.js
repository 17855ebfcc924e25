// What the answers of the cluster mean.

import { byID, clock, plural } from '../format.js'
import { isLow } from './capacity.js'

// understand combines the answers: each node gets its copies, and each partition says why it
// takes no writes, if it does not.
export function understand({ cluster, partitions, states, copies }) {
  const blocked = new Map(states.partitions.map((p) => [p.partition, p.blocked]))
  const copying = new Map(copies.map((c) => [`${c.partition} ${c.node}`, c]))
  const reported = new Map(states.nodes?.map((n) => [n.node, n]))
  const nodes = cluster.nodes.map((n) => ({ ...n, ...presence(n, reported.get(n.id), cluster.leader), votes: cluster.voters?.includes(n.id), copies: [] }))
  nodes.sort((a, b) => byID(a.zone ?? '', b.zone ?? '') || byID(a.id, b.id))
  const nodeOf = new Map(nodes.map((n) => [n.id, n]))
  const wanted = Math.min(cluster.config.replication_factor, nodes.length)
  let few = 0
  let moving = 0
  // awaited has the nodes that under-replicated partitions wait for. unplanned is set if one waits for none.
  const awaited = new Set()
  let unplanned = false
  for (const p of partitions.partitions) {
    const inSync = new Set(p.in_sync.map((m) => m.node))
    let complete = 0
    for (const m of p.members) {
      const node = nodeOf.get(m.node)
      const role = !inSync.has(m.node) ? 'learner' : m.node === p.primary ? 'primary' : 'replica'
      if (role !== 'learner' && node?.alive) complete++
      node?.copies.push({ partition: p.id, number: p.index, role, blocked: blocked.get(p.id), copying: copying.get(`${p.id} ${m.node}`) })
    }
    const desired = p.desired ?? []
    const missing = desired.filter((id) => !inSync.has(id))
    if (missing.length || p.members.length > desired.length || p.primary !== desired[0]) moving++
    if (complete >= wanted) continue
    few++
    unplanned ||= !missing.length
    for (const id of missing) awaited.add(id)
  }
  return { cluster, nodes, few, moving, awaited, unplanned, usage: new Map(states.partitions.map((p) => [p.partition, p.usage])), total: partitions.partitions.length, stuck: [...blocked].filter(([, why]) => why) }
}

// presence says whether a node is up. Without a leader the map is outdated, and only an answer
// shows that. The report is missing if the survey has failed.
function presence(node, report, leader) {
  const alive = leader || !report ? node.alive : report.answers
  const silent = report?.answers === false && (alive || !leader)
  const degraded = report?.degraded?.replaceAll('_', ' ')
  const running = degraded ? `DEGRADED (${degraded})` : 'up'
  const condition = silent ? 'UNREACHABLE' : !alive ? 'DOWN' : leader || report ? running : 'status unknown'
  return { alive, silent, degraded, condition, resources: report?.resources }
}

// named is the highest number of nodes that the summary lists.
const named = 3

// names lists a few nodes. It counts many, and names their zones if they fill these.
function names(some, all) {
  if (some.length <= named) return some.map((n) => n.id).join(', ')
  const zones = [...new Set(some.map((n) => n.zone))]
  const whole = zones.every(Boolean) && all.filter((n) => zones.includes(n.zone)).length === some.length
  if (!whole) return `${some.length} of ${all.length} nodes`
  return `all ${some.length} nodes in ${zones.length === 1 ? 'zone' : 'zones'} ${zones.join(', ')}`
}

// summary says in one sentence whether something is wrong. The events are those of the last hour.
// A rebalance is normal work, even while partitions wait for their new replicas.
export function summary({ cluster, nodes, few, moving, awaited, unplanned, total, stuck }, events, warnings) {
  const badLinks = warnings.filter((w) => w.cluster && /^the network is (cut|slow)/.test(w.message))
  const parts = badLinks.slice(0, 1).map((w) => w.message.split(/[.:] /)[0].replace('the network is cut', 'network partition'))
  const silent = nodes.filter((n) => n.silent)
  if (silent.length) parts.push(`no response from ${names(silent, nodes)}`)
  const down = nodes.filter((n) => !n.alive && !n.silent)
  if (down.length > named) {
    parts.push(`${names(down, nodes)} are down`)
  } else {
    for (const n of down) {
      const event = events.findLast((e) => e.text === `${n.id} is down`)
      parts.push(`${n.id} is down${event ? ` (since ${clock(event.time)})` : ''}`)
    }
  }
  const degraded = nodes.filter((n) => n.degraded)
  if (degraded.length > named) parts.push(`${names(degraded, nodes)} are degraded`)
  else parts.push(...degraded.map((n) => `${n.id} is degraded (${n.degraded})`))
  if (!cluster.leader) parts.push('no Raft leader, so failover is not possible')
  if (stuck.length) parts.push(`${plural(stuck.length, 'partition is', 'partitions are')} unavailable for writes (${stuck[0][0]}: ${stuck[0][1]})`)
  parts.push(...warnings.flatMap((w) => w.message.match(/^\d+ migrations? to \S+ (?:is|are) stuck/) ?? []))
  const low = nodes.filter((n) => isLow(n.resources?.disk))
  const underReplicated = `${plural(few, 'partition is', 'partitions are')} under-replicated`
  const heldUp = warnings.some((w) => awaited.has(w.node) && /^the (hook|replica of|disk of) /.test(w.message))
  if (few && (parts.length || low.length || unplanned || heldUp)) parts.push(underReplicated)
  if (low.length) parts.push(`low disk space on ${names(low, nodes)}`)
  const losses = warnings.filter((w) => w.message.startsWith('acknowledged writes were lost'))
  if (losses.length) parts.push(`lost writes are in quarantine on ${losses.map((w) => w.node).join(', ')}`)
  if (parts.length) return { bad: true, text: parts.join('; ') }
  if (few) return { bad: false, text: `Rebalancing: ${underReplicated} until the new replicas are in sync` }
  const rebalancing = moving ? `; rebalancing ${moving} of them` : ''
  return { bad: false, text: `Healthy: ${plural(total, 'partition')} available and fully replicated${rebalancing}` }
}
