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
import { startCountdowns } from './countdown.js'
import { showKey } from './key.js'
import { linkKeys, showCount, showKeys } from './keys.js'

const databases = 16
const form = find('#find')

// shown is the selection on the page. A part of the view is read again if its fields change.
let shown = {}
// isStale makes the next showData read all parts, also those whose fields are the same.
let isStale = false

export function startData() {
  fill(form.elements.db, ...Array.from({ length: databases }, (_, db) => element('option', {}, db)))
  form.elements.db.addEventListener('change', () => submit('prefix'))
  form.addEventListener('submit', (event) => {
    event.preventDefault()
    submit(event.submitter?.value)
  })
  find('#refresh').addEventListener('click', refresh)
  find('#keys').addEventListener('click', openClickedKey)
  find('#close-key').addEventListener('click', focusOnList)
  addEventListener('hashchange', () => {
    if (currentAddress().view !== 'data') isStale = true
  })
  watchCommand(() => shown.db, refresh)
  startCountdowns()
}

export function showData({ db = '0', prefix = '', from = '', before = '', key = '' }) {
  const isDatabase = /^\d+$/.test(db) && Number(db) < databases
  const selection = { db: isDatabase ? Number(db) : 0, prefix, from, before, key }
  const changed = (...fields) => fields.some((field) => selection[field] !== shown[field])
  say('#find-error', isDatabase ? '' : `The database in the URL must be between 0 and ${databases - 1}. Showing database 0.`)
  say('#command-database', `in database ${selection.db}`)
  form.elements.db.value = selection.db
  if (changed('db')) say('#reply', '')
  if (changed('db', 'prefix')) {
    form.elements.key.value = prefix && wholeName(prefix)
    say('#key-count', '')
  }
  if (isStale || changed('db', 'prefix', 'from', 'before')) {
    showCount(selection)
    showKeys(selection)
  }
  if (isStale || changed('db', 'key')) {
    showKey(selection)
    find('#key-name').scrollIntoView({ block: 'nearest' }) // on a phone, it is above the list
  }
  linkKeys(selection)
  find('#close-key').href = addressOf('data', { ...selection, key: '' })
  shown = selection
  isStale = false
}

// goTo shows an address at once. The browser reports a new address only later, and the same one never.
function goTo(address) {
  location.hash = address
  showData(currentAddress().parameters)
}

// openClickedKey reads the key of a link in the list, also if it is already open.
function openClickedKey(event) {
  const link = event.target.closest('a')
  const wantsNewTab = event.ctrlKey || event.metaKey || event.shiftKey
  if (!link || wantsNewTab) return
  event.preventDefault()
  if (link.ariaCurrent === 'true') showKey(shown)
  else goTo(link.hash)
  const byKeyboard = event.detail === 0
  if (byKeyboard) find('#key-name').focus() // the Tab key would first visit the rest of the list
}

// focusOnList moves the focus from the open key back to its row.
function focusOnList() {
  const target = find('#keys [aria-current=true]') ?? find('#keys')
  target.focus()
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
  isStale = true
  goTo(addressOf('data', { db, prefix: typed, key: what === 'key' ? typed : '' }))
}
