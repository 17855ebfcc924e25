// One request to one node, which ends when the node falls silent.

// transfer is like fetch, but also reads the body. It fails if nothing arrives for patience
// milliseconds, before the answer or within it. It stops reading after limit bytes, and then sets cut.
export async function transfer(url, { patience, limit = Infinity, ...options }) {
  const silence = new AbortController()
  let timer
  const restartTimer = () => {
    clearTimeout(timer)
    timer = setTimeout(() => silence.abort(), patience)
  }
  try {
    restartTimer()
    const response = await fetch(url, { ...options, signal: silence.signal })
    restartTimer()
    const { body, cut } = await readBody(response, limit, restartTimer)
    return { ok: response.ok, status: response.status, body, cut }
  } catch (error) {
    if (silence.signal.aborted) throw new Silent(`request timed out after ${patience / 1000} seconds`)
    throw new Error('connection failed', { cause: error })
  } finally {
    clearTimeout(timer)
  }
}

// Silent is the error of a request on which nothing has arrived for too long.
export class Silent extends Error {}

async function readBody(response, limit, onProgress) {
  const reader = response.body?.getReader()
  const chunks = []
  let length = 0
  while (reader && length <= limit) {
    const { value: chunk, done } = await reader.read()
    if (done) break
    chunks.push(chunk)
    length += chunk.length
    onProgress()
  }
  const cut = length > limit
  if (cut) await reader.cancel()
  return { body: new Blob(chunks), cut }
}
