// Run a Redis command, and show its reply.

import { ask, Refused } from './api.js'
import { find, say } from './page.js'

const shown = 64 << 10
// A node gives up on a command after five seconds, and then says what has happened.
const within = 10000

export function watchCommand() {
  const form = find('#command')
  form.addEventListener('submit', async (event) => {
    event.preventDefault()
    const button = form.querySelector('button')
    button.disabled = true // that also keeps the Enter key from running it twice
    say('#reply', 'Running…')
    try {
      say('#reply', await run(form.elements.line.value))
    } catch (error) {
      say('#reply', error.message)
    }
    button.disabled = false
  })
}

// run sends a command once, because a second node would execute it again.
async function run(line) {
  const commands = [split(line)]
  try {
    const answer = await ask('/v1/commands', { method: 'POST', body: { commands }, raw: true, unrepeatable: true, within })
    const text = format(await answer.text())
    return text.length > shown ? `${text.slice(0, shown)}…` : text
  } catch (error) {
    if (error instanceof Refused) throw error
    throw new Error(`${error.message}. It is not known whether the command was executed.`)
  }
}

// split divides a line at blanks. An argument in single quotes is taken as it is, and one in double
// quotes has the escapes of JSON.
function split(line) {
  const argument = /\s*(?:'([^']*)'|("(?:[^"\\]|\\.)*")|([^\s'"]\S*))(?=\s|$)/y
  const text = line.trim()
  const args = []
  while (argument.lastIndex < text.length) {
    const match = argument.exec(text)
    if (!match) throw new Error(`Argument ${args.length + 1} begins with a quote: end it with the same quote, and a blank.`)
    const [, single, double, bare] = match
    args.push(double ? unquote(double) : single ?? bare)
  }
  if (!args.length) throw new Error('Type a command, such as HGETALL user:1.')
  return args
}

function unquote(quoted) {
  try {
    return JSON.parse(quoted)
  } catch {
    throw new Error(`${quoted} has an unknown escape: use those of JSON, or single quotes.`)
  }
}

// format indents the reply in an answer. It keeps the digits of numbers, which JavaScript would round.
function format(answer) {
  if (!JSON.rawJSON) return answer
  const exact = (_, value, context) => typeof value === 'number' ? JSON.rawJSON(context.source) : value
  return JSON.stringify(JSON.parse(answer, exact).replies[0], null, 2)
}
