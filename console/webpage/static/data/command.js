// Run a Redis command, and show its reply.

import { ask, Refused } from '../api.js'
import { fromText } from '../bytes.js'
import { unquote } from '../escape.js'
import { find, say } from '../page.js'
import { formatReply, longestAnswer } from './reply.js'
import { argument } from './store.js'

// A node gives up on a command after five seconds, and then says what has happened.
const patience = 10000

// watchCommand serves the form. database returns the chosen database. afterRun is called after each
// command that may have changed the keys.
export function watchCommand(database, afterRun) {
  const form = find('#command')
  const { line } = form.elements
  const button = form.querySelector('button')
  line.addEventListener('paste', (event) => refuseLines(event, event.clipboardData))
  line.addEventListener('drop', (event) => refuseLines(event, event.dataTransfer))
  line.addEventListener('input', () => line.setCustomValidity(''))
  form.addEventListener('submit', async (event) => {
    event.preventDefault()
    if (button.ariaDisabled === 'true') return
    button.ariaDisabled = true // a disabled button would lose the focus
    const db = database()
    say('#reply', 'Running…')
    let reply
    try {
      reply = await run(db, split(line.value))
      afterRun()
    } catch (error) {
      reply = error.message
    }
    button.ariaDisabled = false
    showReply(db === database() ? reply : `In database ${db}: ${reply}`)
  })
}

function showReply(text) {
  say('#reply', text)
  find('#reply').scrollIntoView({ block: 'nearest' })
}

// refuseLines keeps a text of several lines out of the field, and shows it below. The browser would join
// the lines, and so turn the second command into arguments of the first.
function refuseLines(event, transfer) {
  const lines = transfer.getData('text/plain').trim().split(/\r\n|\r|\n/)
  if (lines.length === 1) return
  event.preventDefault()
  const refusal = `Multi-line input is not supported, and your text has ${lines.length} lines. Nothing was pasted or executed.`
  event.target.setCustomValidity(`${refusal} Edit the command to continue.`) // otherwise Enter would run its old command
  showReply(`${refusal} Paste one command at a time:\n\n${lines.join('\n')}`)
}

// run sends a command once, because a second node would execute it again.
async function run(db, args) {
  const body = { commands: [args.map(argument)] }
  let answer
  try {
    answer = await ask(`/v1/commands?db=${db}`, { method: 'POST', body, raw: true, unrepeatable: true, patience, limit: longestAnswer })
  } catch (error) {
    if (error instanceof Refused) throw error
    throw new Error(`${error.message}. The command may or may not have been executed.`)
  }
  return formatReply(answer)
}

// split divides a line at blanks, and returns the bytes of the arguments. An argument in single quotes
// is taken as it is, and one in double quotes has escapes.
function split(line) {
  const pattern = /\s*(?:'([^']*)'|("(?:[^"\\]|\\.)*")|([^\s'"]\S*))(?=\s|$)/y
  const text = line.trim()
  const args = []
  while (pattern.lastIndex < text.length) {
    const match = pattern.exec(text)
    if (!match) throw new Error(`Argument ${args.length + 1} has unbalanced quotes. Close it with a matching quote, followed by a space or the end of the line.`)
    const [, single, double, bare] = match
    args.push(double ? unquote(double) : fromText(single ?? bare))
  }
  if (!args.length) throw new Error('Enter a command, such as HGETALL user:1.')
  return args
}
