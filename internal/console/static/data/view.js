// The data view. Its address holds the selection, and the list and the open key follow the address:
//
//   db      the number of the database
//   prefix  what all listed keys begin with
//   from    the page begins at this key
//   before  the page ends before this key
//   key     the open key

import { addressOf, currentAddress } from '../address.js'
import { parseName, wholeName } from '../escape.js'
import { element, fill, find, say } from '../page.js'
import { watchCommand } from './command.js'
import { showKey } from './key.js'
import { linkKeys, showCount, showKeys } from './keys.js'

const databases = 16
const form = find('#find')

// shown is the selection on the page. A part of the view is only read again if its fields change.
let shown = {}

export function startData() {
  fill(form.elements.db, ...Array.from({ length: databases }, (_, db) => element('option', {}, db)))
  form.elements.db.addEventListener('change', () => submit('prefix'))
  form.addEventListener('submit', (event) => {
    event.preventDefault()
    submit(event.submitter?.value)
  })
  find('#refresh').addEventListener('click', refresh)
  watchCommand(() => shown.db, refresh)
}

export function showData({ db = '0', prefix = '', from = '', before = '', key = '' }) {
  const isDatabase = /^\d+$/.test(db) && Number(db) < databases
  const selection = { db: isDatabase ? Number(db) : 0, prefix, from, before, key }
  const changed = (...fields) => fields.some((field) => selection[field] !== shown[field])
  say('#find-error', isDatabase ? '' : `The address names no database from 0 to ${databases - 1}, so this is database 0.`)
  say('#command-database', `in database ${selection.db}`)
  form.elements.db.value = selection.db
  if (changed('db', 'prefix')) {
    form.elements.key.value = prefix && wholeName(prefix)
    showCount(selection)
  }
  if (changed('db', 'prefix', 'from', 'before')) showKeys(selection)
  if (changed('db', 'key')) {
    showKey(selection)
    find('#key-name').scrollIntoView({ block: 'nearest' }) // on a phone, it is above the list
  }
  linkKeys(selection)
  find('#close-key').href = addressOf('data', { ...selection, key: '' })
  shown = selection
}

// refresh reads all that the view shows again.
function refresh() {
  showCount(shown)
  showKeys(shown)
  showKey(shown)
}

// submit lists the keys with the typed prefix, or opens the typed key.
function submit(what) {
  let typed
  try {
    typed = parseName(form.elements.key.value)
  } catch (error) {
    say('#find-error', error.message)
    return
  }
  const db = Number(form.elements.db.value)
  const address = addressOf('data', { db, prefix: typed, key: what === 'key' ? typed : '' })
  const isCurrent = address === addressOf('data', currentAddress().parameters)
  say('#find-error', '')
  if (isCurrent) refresh()
  else location.hash = address
}
