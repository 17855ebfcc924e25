// Requests to the cluster. If the node that served the page does not answer, another one does.

import { fill, find, libraryOnly } from './page.js'
import { Silent, transfer } from './transfer.js'

const defaultPatience = 4000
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
// has answered. Unready means that the nodes that have answered cannot serve it now.
export class Refused extends Error {}
export class Unreachable extends Error {}
export class Unready extends Unreachable {}

// login asks for the token of a user. why says what was wrong with the last one.
async function login(why) {
  const dialog = find('#login')
  fill(dialog.querySelector('.why'), token ? why : '')
  if (!dialog.open) dialog.showModal()
  await new Promise((done) => dialog.addEventListener('close', done, { once: true }))
  token = dialog.querySelector('[name=token]').value.trim()
  sessionStorage.setItem('token', token)
}

// ask sends a request and returns the JSON of the answer. It throws Refused or Unreachable. If the
// current node fails, it tries the others that answer. The options are those of transfer, and:
//
//   reads         the request changes nothing, although it is no GET
//   once          only the current node gets the request
//   unrepeatable  the request is never sent again after it may have arrived
//   raw           ask returns the result of transfer
export async function ask(path, options = {}) {
  const { method = 'GET', reads = method === 'GET', unrepeatable, once = unrepeatable, raw } = options
  const failed = []
  let why, unready
  for (let node = nodes[0]; node; node = !once && !libraryOnly && await firstToAnswer(failed)) {
    failed.push(node)
    const sent = token
    let answer
    if (!reads) changesOnTheWay++
    try {
      answer = await send(node, path, options)
    } catch (error) {
      why = error.message
      continue
    } finally {
      if (!reads) changesOnTheWay--
    }
    if (answer.status === (libraryOnly ? 403 : 401) && (reads || !libraryOnly)) {
      const refusal = libraryOnly ? libraryRefusal() : await reason(answer)
      if (location.protocol === 'http:') throw new Refused(refusal) // never send a token without TLS
      if (sent === token) await login(refusal) // otherwise the user has logged in since
      return ask(path, options)
    }
    if (answer.status === 503 && reads) {
      unready = `${new URL(node).host} is reachable but cannot serve the request: ${await reason(answer)}`
      continue
    }
    nodes = [node, ...nodes.filter((other) => other !== node)]
    if (!answer.ok) throw await refused(answer)
    if (raw) return answer
    const text = await answer.body.text()
    return text && JSON.parse(text)
  }
  if (unready) throw new Unready(unready)
  const who = libraryOnly || once ? `${new URL(failed[0]).host} is unreachable` : 'No node is reachable'
  throw new Unreachable(`${who}: ${why}`)
}

function libraryRefusal() {
  if (location.protocol === 'http:') return `Logging in requires HTTPS: open https://${location.host}${location.pathname}`
  return 'Invalid console token.'
}

// anotherNode returns a node that answers and has not served this page, or undefined.
export const anotherNode = () => firstToAnswer([location.origin])

// firstToAnswer returns a node that answers and has not failed, or undefined. It asks them with
// short delays, so dead hosts cost one timeout together.
function firstToAnswer(failed) {
  let found
  const probes = nodes.filter((node) => !failed.includes(node)).map(async (node, i) => {
    await new Promise((done) => setTimeout(done, Math.min(i * headStart, defaultPatience)))
    if (!found) await probe(node)
    found ??= node
    return found
  })
  return Promise.any(probes).catch(() => undefined)
}

// probe throws an error unless a node answers.
async function probe(node) {
  if (!libraryOnly) return send(node, '/cluster', {})
  const page = await transfer(node + location.pathname, { patience: defaultPatience, cache: 'no-store' })
  if (!page.ok) throw new Refused('the node does not serve the console')
}

// send sends a request to one node. Unless it is unrepeatable, it does so again after a failed
// connection: a browser drops requests when the network of its machine changes.
async function send(node, path, { method, body, cache, limit, patience = defaultPatience, unrepeatable }) {
  const headers = { ...authorization(), 'Clusterkit-Api-Version': '1' }
  for (let retries = unrepeatable ? 0 : 1; ; retries--) {
    try {
      return await transfer(node + path, { method, headers, body: body && JSON.stringify(body), cache, limit, patience })
    } catch (error) {
      if (error instanceof Silent || !retries) throw error
    }
  }
}

// awaitsChange reports whether a request that changes something still waits for its answer.
export const awaitsChange = () => changesOnTheWay > 0

const authorization = () => token ? { Authorization: `Bearer ${token}` } : {}

// refused returns the error in an answer, with its details and its HTTP status.
async function refused({ body, status }) {
  const text = await body.text()
  try {
    const { message, details } = JSON.parse(text).error
    return Object.assign(new Refused(message), { details, status })
  } catch {
    return new Refused(text || `Request failed with HTTP status ${status}`)
  }
}

const reason = async (answer) => (await refused(answer)).message

// source is the address of the node that has answered last.
export const source = () => new URL(nodes[0]).host
