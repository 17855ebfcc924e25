// The cluster view. It asks the cluster every second, also while it is hidden, because every view
// shows the verdict.

import { act, fragmentForNextPage } from '../actions.js'
import { hour, refreshHistory } from '../activity/history.js'
import { anotherNode, ask, know, Unreachable } from '../api.js'
import { libraryOnly, say } from '../page.js'
import { poll } from '../poll.js'
import { expectAnswer, showFailure, showVerdict } from '../verdict.js'
import { drawPartitions } from './capacity.js'
import { drawMoves, drawRebalance, watchMoves } from './moves.js'
import { drawNodes } from './nodes.js'
import { watchPlaceForm } from './place.js'
import { summary, understand } from './state.js'
import { warningText } from './warnings.js'

const every = 1000
// The page draws the moves without their progress rather than wait long for a node that receives one.
const progressPatience = 1500
let version

export function startCluster() {
  watchMoves(act)
  watchPlaceForm()
  poll(every, async () => {
    try {
      draw(await expectAnswer(askCluster()))
    } catch (error) {
      console.error(error)
      showFailure(error)
      if (libraryOnly && error instanceof Unreachable) await goToAnotherNode()
    }
  })
}

async function askCluster() {
  // The reason why a move waits changes without a new ETag.
  const [cluster, partitions, states, moves] = await Promise.all([ask('/cluster'), ask('/partitions'), reports(), ask('/moves', { cache: 'no-store' })])
  know(cluster.nodes.map((n) => n.ip))
  const answering = states.nodes?.filter((n) => n.answers).map((n) => n.node) ?? []
  const receiving = answering.filter((id) => moves.moves.some((m) => m.kind === 'copy' && m.node === id))
  const [copies, rebalance] = libraryOnly ? [moves.copies ?? [], moves.rebalance] : await Promise.all([copiesOf(receiving), rebalanceOf(receiving)])
  return { cluster, partitions, states, moves, copies, rebalance }
}

// reports returns what the nodes say about themselves and their partitions.
async function reports() {
  return libraryOnly ? (await ask('/health/detailed?survey')).survey : ask('/v1/partitions')
}

// copiesOf returns the copies that some nodes are receiving. The browser may reach only one node,
// so that node asks the others.
async function copiesOf(ids) {
  const requests = ids.map((id) => ask(`/v1/migrations?node=${encodeURIComponent(id)}`, { once: true, patience: progressPatience }))
  const answers = await Promise.allSettled(requests)
  return answers.flatMap((a) => a.value?.migrations ?? [])
}

// rebalanceOf returns the progress of all migrations, if some nodes are receiving any.
async function rebalanceOf(ids) {
  if (!ids.length) return undefined
  const progress = await ask('/v1/migrations/progress', { once: true, patience: progressPatience }).catch(() => ({}))
  return progress.rebalance
}

function draw(answers) {
  const { cluster, states, moves, copies, rebalance } = answers
  const state = understand(answers)
  const warnings = states.warnings ?? []
  showVerdict(cluster.cluster_name, summary(state, hour.events, warnings))
  say('#warnings', warningText(warnings, cluster.nodes.length))
  drawNodes(state, act)
  drawRebalance(rebalance)
  drawMoves(moves, copies)
  if (libraryOnly) return
  drawPartitions(states.partitions)
  if (version !== cluster.version) refreshHistory() // a change of the cluster may be an event
  version = cluster.version
}

// goToAnotherNode opens the console of a node that answers. The library answers only the page
// that it has served itself.
async function goToAnotherNode() {
  const node = await anotherNode()
  if (node) location.replace(node + location.pathname + fragmentForNextPage())
}
