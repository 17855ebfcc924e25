// The cells that identify a client.

import { fromText } from '../bytes.js'
import { shortName } from '../escape.js'
import { element } from '../page.js'

export const senderTitles = ['Client', 'User', 'Name']

// senderCells shows the name like a key, because the client has chosen it.
export function senderCells({ api, address = '', user, name }) {
  return [`${api} ${address}`.trim(), user ?? '', name ? element('span', { className: 'name' }, shortName(fromText(name))) : '']
}

// milliseconds formats seconds with three digits.
export const milliseconds = (seconds) => `${Number((1000 * seconds).toPrecision(3)).toLocaleString('en')}\u00a0ms`
