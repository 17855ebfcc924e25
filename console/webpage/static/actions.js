// What the user asks the cluster to do, and how the page reports a failure.

import { awaitsChange, Unreachable } from './api.js'
import { find, say } from './page.js'

const unknownOutcome = 'The action may or may not have been applied.'

// If the page goes to another node while the outcome of an action is unknown, its new address ends
// in warningFragment. The new page then shows the warning until the next action.
const warningFragment = '#unknown-outcome'
let lastOutcomeIsUnknown = false

// act runs something that the user has asked for, and reports a failure in words.
export async function act(something) {
  let failure = ''
  try {
    await something()
    lastOutcomeIsUnknown = false
  } catch (error) {
    failure = error instanceof Unreachable ? `${error.message}. ${unknownOutcome}` : error.message
    lastOutcomeIsUnknown = error instanceof Unreachable || error.status === 504 // a node says so with 504
  }
  say('#refusal', failure)
  if (failure) find('#refusal').scrollIntoView({ block: 'nearest' }) // the button may be far below it
  if (location.hash === warningFragment) history.replaceState(null, '', location.pathname)
}

// dropRefusal hides the failure of the last action. The warning of an unknown outcome stays.
export function dropRefusal() {
  if (!lastOutcomeIsUnknown) say('#refusal', '')
}

// fragmentForNextPage returns what the address of the page on another node must end in.
export const fragmentForNextPage = () => lastOutcomeIsUnknown || awaitsChange() ? warningFragment : ''

// showWarningOfLastPage warns of an action on the page of another node, if its outcome is unknown.
export function showWarningOfLastPage() {
  if (location.hash !== warningFragment) return
  lastOutcomeIsUnknown = true
  say('#refusal', `The console switched nodes before your last action was confirmed. ${unknownOutcome}`)
}
