// The page asks the cluster every second and draws the answers.

import { act, fragmentForNextPage, showWarningOfLastPage } from './actions.js'
import { anotherNode, ask, know, Refused, source, Unreachable } from './api.js'
import { updateBusy } from './busy.js'
import { drawPartitions } from './capacity.js'
import { drawHistory } from './charts.js'
import { watchCommand } from './command.js'
import { watchForm } from './keys.js'
import { drawMoves, watchMoves } from './moves.js'
import { drawNodes } from './nodes.js'
import { find, libraryOnly, say } from './page.js'
import { summary, understand } from './state.js'
import { warningText } from './warnings.js'

const every = 1000
const historyEvery = 10
const busyEvery = 3
let history, version

// copiesOf returns the copies that some nodes are receiving. The browser may reach only one node,
// so that node asks the others.
async function copiesOf(ids) {
  const answers = await Promise.allSettled(ids.map((id) => ask(`/v1/migrations?node=${encodeURIComponent(id)}`, { once: true })))
  return answers.flatMap((a) => a.value?.migrations ?? [])
}

// lastHour returns the history of the cluster. A node of release 1001d72 only has its own.
async function lastHour() {
  try {
    return await ask('/v1/history?cluster=true')
  } catch (error) {
    if (error instanceof Refused) return ask('/v1/history')
    throw error
  }
}

// reports returns what the nodes say about themselves and their partitions.
async function reports() {
  return libraryOnly ? (await ask('/health/detailed?survey')).survey : ask('/v1/partitions')
}

// update draws the current state, and reports whether the cluster has changed since the last time.
async function update() {
  // The reason why a move waits changes without a new ETag.
  const [cluster, partitions, states, moves] = await Promise.all([ask('/cluster'), ask('/partitions'), reports(), ask('/moves', { cache: 'no-store' })])
  know(cluster.nodes.map((n) => n.ip))
  const answering = states.nodes?.filter((n) => n.answers).map((n) => n.node) ?? []
  const receiving = answering.filter((id) => moves.moves.some((m) => m.kind === 'copy' && m.node === id))
  const copies = libraryOnly ? moves.copies ?? [] : await copiesOf(receiving)
  const state = understand({ cluster, partitions, states, copies })
  const { bad, text } = summary(state, history?.events ?? [], states.warnings ?? [])
  say('#cluster', `${cluster.cluster_name}, seen through ${source()}`)
  say('#summary', text)
  say('#warnings', warningText(states.warnings ?? [], cluster.nodes.length))
  find('#summary').classList.toggle('bad', bad)
  document.title = `${bad ? '⚠ ' : ''}${cluster.cluster_name}`
  drawNodes(state, act)
  drawMoves(moves, copies)
  if (!libraryOnly) drawPartitions(states.partitions)
  const changed = version !== cluster.version
  version = cluster.version
  return changed
}

// goToAnotherNode opens the console of a node that answers. The library answers only the page
// that it has served itself.
async function goToAnotherNode() {
  const node = await anotherNode()
  if (node) location.replace(node + location.pathname + fragmentForNextPage())
}

async function run() {
  for (let turn = 0; ; turn++) {
    try {
      const changed = await update()
      if (!libraryOnly && (changed || turn % historyEvery === 0)) {
        history = await lastHour()
        drawHistory(history)
      }
      if (!libraryOnly && turn % busyEvery === 0) await updateBusy()
      say('#trouble', '')
    } catch (error) {
      console.error(error)
      say('#trouble', `${error.message}. This is the last known state; the page keeps trying.`)
      if (libraryOnly && error instanceof Unreachable) await goToAnotherNode()
    }
    await new Promise((done) => setTimeout(done, every))
  }
}

showWarningOfLastPage()
watchForm()
watchCommand()
watchMoves(act)
run()
