// Requests to the cluster. If the node that served the page does not answer, another one does.

import { libraryOnly } from './page.js'

const timeout = 4000
const headStart = 100
let nodes = [location.origin]
let token = sessionStorage.getItem('token')
let changesOnTheWay = 0

// know records the addresses of all nodes, for the time when this one is gone. Nodes in
// containers have names that the browser may not know. Their ports are then those of the host
// that the page comes from.
export function know(addresses) {
  const others = addresses.flatMap((a) => [`${location.hostname}:${a.split(':').at(-1)}`, a]).map((a) => `${location.protocol}//${a}`)
  nodes = [...new Set([nodes[0], location.origin, ...others])]
}

// Refused is an error of a request that a node has refused, and Unreachable of one that no node
// has answered.
export class Refused extends Error {}
export class Unreachable extends Error {}

// login asks for the token of a user. why says what was wrong with the last one.
async function login(why) {
  const dialog = document.querySelector('#login')
  dialog.querySelector('.why').textContent = token ? why : ''
  if (!dialog.open) dialog.showModal()
  await new Promise((done) => dialog.addEventListener('close', done, { once: true }))
  token = dialog.querySelector('[name=token]').value.trim()
  sessionStorage.setItem('token', token)
}

// ask sends a request and returns the answer. It throws Refused or Unreachable. If the current node
// fails, it tries the others that answer, unless once is set. An unrepeatable request is never sent
// again after it may have arrived.
export async function ask(path, options = {}) {
  const { method = 'GET', body, raw, unrepeatable, once = unrepeatable, cache, within = timeout } = options
  let why, unready
  for (let node = nodes[0], failed = []; node; node = !once && !libraryOnly && await firstToAnswer(failed)) {
    failed.push(node)
    const sent = token
    let answer
    try {
      answer = await send(node, path, { method, cache, body: body && JSON.stringify(body), signal: AbortSignal.timeout(within) }, unrepeatable)
    } catch (error) {
      why = error.message
      continue
    }
    if (answer.status === (libraryOnly ? 403 : 401) && (method === 'GET' || !libraryOnly)) {
      const refusal = libraryOnly ? libraryRefusal() : await reason(answer)
      if (location.protocol === 'http:') throw new Refused(refusal) // never send a token without TLS
      if (sent === token) await login(refusal) // otherwise the user has logged in since
      return ask(path, options)
    }
    if (answer.status === 503 && method === 'GET') {
      unready = `${new URL(node).host} answers, but cannot serve this now: ${await reason(answer)}`
      continue
    }
    nodes = [node, ...nodes.filter((other) => other !== node)]
    if (!answer.ok) throw await refused(answer)
    if (raw) return answer
    const text = await answer.text()
    return text && JSON.parse(text)
  }
  throw new Unreachable(unready ?? `${libraryOnly ? `${location.host} does not answer` : 'No node answers'}: ${why}`)
}

function libraryRefusal() {
  if (location.protocol === 'http:') return `This cluster has a token: open https://${location.host}${location.pathname}`
  return 'That is not the token of this console.'
}

// anotherNode returns a node that answers and has not served this page, or undefined.
export const anotherNode = () => firstToAnswer([location.origin])

// firstToAnswer returns a node that answers and has not failed, or undefined. It asks them with
// short delays, so dead hosts cost one timeout together.
function firstToAnswer(failed) {
  const signal = AbortSignal.timeout(timeout)
  return Promise.any(nodes.filter((node) => !failed.includes(node)).map(async (node, i) => {
    await new Promise((done) => setTimeout(done, i * headStart))
    if (!libraryOnly) await send(node, '/cluster', { method: 'GET', signal })
    else if (!(await fetch(node + location.pathname, { signal, cache: 'no-store' })).ok) throw new Refused('it has no console')
    return node
  })).catch(() => undefined)
}

// send sends a request to one node. Unless it is unrepeatable, it does so again after a failure:
// a browser drops requests when the network of its machine changes.
async function send(node, path, options, unrepeatable) {
  const attempt = (headers) => fetch(node + path, { ...options, headers: { ...authorization(), ...headers } })
  const version = { 'Clusterkit-Api-Version': '1' }
  let answer = attempt(version)
  if (!unrepeatable) {
    answer = answer.catch(() => attempt(version))
    // Nodes of release 0.1.0 do not allow that header in requests from the page of another node.
    if (node !== location.origin) answer = answer.catch(() => attempt({}))
  }
  if (options.method === 'GET') return answer
  changesOnTheWay++
  return answer.finally(() => changesOnTheWay--)
}

// awaitsChange reports whether a request other than a GET still waits for its answer.
export const awaitsChange = () => changesOnTheWay > 0

const authorization = () => token ? { Authorization: `Bearer ${token}` } : {}

// refused returns the error in an answer, with its details and its HTTP status.
async function refused(answer) {
  const text = await answer.text()
  try {
    const { message, details } = JSON.parse(text).error
    return Object.assign(new Refused(message), { details, status: answer.status })
  } catch {
    return new Refused(text || answer.statusText)
  }
}

const reason = async (answer) => (await refused(answer)).message

// source is the address of the node that has answered last.
export const source = () => new URL(nodes[0]).host
