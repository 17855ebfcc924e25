// What the nodes have left, and what the partitions hold.

import { duration, number, plural, size } from '../format.js'
import { element, find, libraryOnly, say, table, terms } from '../page.js'

const unknown = 'unknown'
let drawnRows

// figures returns the terms and descriptions that describe a node.
export function figures({ zone, resources }) {
  const disk = resources?.disk
  const limit = resources?.memory_limit_bytes ? ` of ${size(resources.memory_limit_bytes)}` : ''
  const reclaimable = disk?.reclaimable_bytes ? `, ${size(disk.reclaimable_bytes)} reclaimable` : ''
  const rows = libraryOnly ? { Zone: [zone || 'none'] } : {
    Data: [disk ? size(disk.used_bytes) + reclaimable : unknown],
    Disk: disk ? diskFigures(disk) : [unknown],
    Memory: [resources ? size(resources.memory_bytes) + limit : unknown],
    Zone: [zone || 'none'],
    Uptime: [resources ? duration(resources.uptime_seconds) : unknown],
    Version: [resources?.version ?? unknown],
  }
  return terms(rows)
}

export const isLow = (disk) => disk !== undefined && disk.free_bytes < disk.low_bytes

// diskFigures describes the whole disk, which other programs may fill too.
function diskFigures(disk) {
  const { free_bytes: free, total_bytes: total } = disk
  const full = element('meter', { max: total, value: total - free, high: total - disk.low_bytes, optimum: 0, ariaLabel: 'Disk usage' })
  const share = `${Math.round(100 * (total - free) / total)}% used`
  return [
    element('span', { className: isLow(disk) ? 'fullness low' : 'fullness' }, share, full),
    `${size(free)} free of ${size(total)}`,
  ]
}

// holds says in words what a partition or the cluster holds.
export const holds = (usage) => `${usage.behind ? 'about ' : ''}${plural(usage.keys, 'key')}, ${size(usage.bytes)}`

// drawPartitions lists the partitions, the largest first.
export function drawPartitions(partitions) {
  const known = partitions.filter((p) => p.usage)
  const sum = (field) => known.reduce((n, p) => n + p.usage[field], 0)
  const total = holds({ keys: sum('keys'), bytes: sum('bytes'), behind: known.some((p) => p.usage.behind) })
  const partial = `at least ${total} (${known.length} of ${partitions.length} partitions reporting)`
  say('#total', !known.length ? unknown : known.length < partitions.length ? partial : total)
  const rows = partitions.toSorted((a, b) => (b.usage?.bytes ?? -1) - (a.usage?.bytes ?? -1))
    .map((p) => [p.partition, p.primary || 'none', ...p.usage ? [number(p.usage.keys), size(p.usage.bytes)] : [unknown, unknown]])
  if (drawnRows === JSON.stringify(rows)) return
  drawnRows = JSON.stringify(rows)
  find('#partitions').replaceChildren(table(['Partition', 'Primary', 'Keys', 'Size'], rows))
}
