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
  form.addEventListener('submit', async (event) => {
    event.preventDefault()
    const button = form.querySelector('button')
    button.disabled = true // that also keeps the Enter key from running it twice
    say('#reply', 'Running…')
    try {
      say('#reply', await run(database(), split(form.elements.line.value)))
      afterRun()
    } catch (error) {
      say('#reply', error.message)
    }
    button.disabled = false
    find('#reply').scrollIntoView({ block: 'nearest' })
  })
}

// run sends a command once, because a second node would execute it again.
async function run(db, args) {
  const body = { commands: [args.map(argument)] }
  let answer
  try {
    answer = await ask(`/v1/commands?db=${db}`, { method: 'POST', body, raw: true, unrepeatable: true, patience, limit: longestAnswer })
  } catch (error) {
    if (error instanceof Refused) throw error
    throw new Error(`${error.message}. It is not known whether the command was executed.`)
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
    if (!match) throw new Error(`Argument ${args.length + 1} begins with a quote: end it with the same quote, and a blank.`)
    const [, single, double, bare] = match
    args.push(double ? unquote(double) : fromText(single ?? bare))
  }
  if (!args.length) throw new Error('Type a command, such as HGETALL user:1.')
  return args
}
