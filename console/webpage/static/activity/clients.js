// The most expensive clients.

import { perSecond, size } from '../format.js'
import { find, note, say, table, update } from '../page.js'
import { milliseconds, senderCells, senderTitles } from './sender.js'

const titles = [...senderTitles, 'Connections', 'Main operation', 'Requests/s', 'Scanned keys/s', 'In/s', 'Out/s', 'Work/s', 'Share']

// drawClients draws the clients in a response of /v1/busy. They are missing after a failed request.
export function drawClients({ clients, restricted }) {
  const rows = (clients ?? []).map((client) => [
    ...senderCells(client),
    client.connections,
    client.op,
    perSecond(client.requests_per_second),
    perSecond(client.scanned_keys_per_second),
    size(client.request_bytes_per_second),
    size(client.response_bytes_per_second),
    milliseconds(client.work_seconds_per_second),
    `${Math.round(100 * client.share)}%`,
  ])
  say('#clients-restricted', restricted ? 'Only an admin sees the clients of other users.' : '')
  update(find('#clients'), rows.length ? table(titles, rows) : note(clients ? 'No client has sent a request.' : 'No data available.'))
}
