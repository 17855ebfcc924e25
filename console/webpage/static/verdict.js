// The line above every view that says whether the cluster is healthy. It is green only while the
// cluster answers.

import { source, Unreachable, Unready } from './api.js'
import { escapeText } from './escape.js'
import { clock } from './format.js'
import { element, find, say, update } from './page.js'

// overdue is the time after which the page says that it has no answer. A node that waits for a
// silent one needs a second.
const overdue = 3000
let clusterName = 'ClusterKit'
// lastAnswer is the time of the state on the page. failedSince is set while no newer one arrives.
let lastAnswer, failedSince

// show sets the verdict. The mood is 'good', 'bad', or '' if the page cannot judge.
function show(mood, text) {
  say('#summary', text)
  find('#summary').className = mood
  document.body.classList.toggle('outdated', failedSince !== undefined)
  document.title = escapeText(`${mood === 'bad' ? '⚠ ' : ''}${clusterName}`)
}

// showVerdict shows the summary of a state that has just arrived.
export function showVerdict(name, { bad, text }) {
  clusterName = name
  lastAnswer = Date.now()
  failedSince = undefined
  showSource(name)
  say('#trouble', '')
  show(bad ? 'bad' : 'good', text)
}

// showSource names the node that answers. If another one has served the page, a reload would fail,
// so the name links to the same view on this node.
function showSource(name) {
  const href = `${location.protocol}//${source()}${location.pathname}${location.hash}`
  const node = source() === location.host ? source() : element('a', { href }, source())
  update(find('#cluster'), element('span', {}, `${name} · connected to `, node))
}

// showFailure says why the page has no current state.
export function showFailure(error) {
  failedSince ??= Date.now()
  const silent = error instanceof Unreachable && !(error instanceof Unready)
  show('bad', silent ? `No response from the cluster since ${clock(lastAnswer ?? failedSince)}` : 'Cluster status unknown')
  const age = lastAnswer ? ` Last updated at ${clock(lastAnswer)}.` : ''
  say('#trouble', `${error.message}.${age} Retrying…`)
}

// expectAnswer waits for a request, and changes the verdict if that takes too long.
export async function expectAnswer(request) {
  const timer = setInterval(showSilence, overdue)
  try {
    return await request
  } finally {
    clearInterval(timer)
  }
}

function showSilence() {
  if (find('#login').open) {
    show('', 'Log in to view the cluster')
  } else if (find('#trouble').hidden) { // otherwise the page already says more
    failedSince ??= Date.now()
    show('bad', `No response from ${source()}`)
  }
}
