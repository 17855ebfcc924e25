// A read that has failed because of the state of the cluster is repeated until the cluster has
// recovered. The commands of the user never come here.

import { Unreachable } from '../api.js'
import { failure, find } from '../page.js'

const pause = 1000

// isTemporary reports whether the same request may succeed later.
export const isTemporary = (error) => error instanceof Unreachable || error.status >= 500

// retryLater calls read after a pause, if the error is temporary and the page still wants the result.
// A hidden view wants nothing, because it reads everything when the user returns.
export function retryLater(error, isWanted, read) {
  if (!isTemporary(error)) return
  setTimeout(() => {
    if (isWanted() && !find('#view-data').hidden) read()
  }, pause)
}

// readFailure is like failure, and says whether the page will repeat the read.
export function readFailure(error) {
  const message = failure(error)
  if (isTemporary(error)) message.append(' (retrying…)')
  return message
}
