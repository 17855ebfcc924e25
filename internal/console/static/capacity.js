// What the nodes have left, and what the partitions hold.

import { bytes, element, find, libraryOnly, number, plural, say, table } from './page.js'

const unknown = 'unknown'
let drawnRows

// figures returns the terms and descriptions that describe a node.
export function figures({ zone, resources }) {
  const disk = resources?.disk
  const limit = resources?.memory_limit_bytes ? ` of ${bytes(resources.memory_limit_bytes)}` : ''
  const rows = libraryOnly ? { Zone: [zone || 'none'] } : {
    Data: [disk ? bytes(disk.used_bytes) : unknown],
    Disk: disk ? diskFigures(disk) : [unknown],
    Memory: [resources ? bytes(resources.memory_bytes) + limit : unknown],
    Zone: [zone || 'none'],
    Uptime: [resources ? uptime(resources.uptime_seconds) : unknown],
    Version: [resources?.version ?? unknown],
  }
  return Object.entries(rows).flatMap(([term, parts]) => [element('dt', {}, term), element('dd', {}, ...parts)])
}

export const isLow = (disk) => disk !== undefined && disk.free_bytes < disk.low_bytes

// diskFigures describes the whole disk, which other programs may fill too.
function diskFigures(disk) {
  const { free_bytes: free, total_bytes: total } = disk
  const full = element('meter', { max: total, value: total - free, high: total - disk.low_bytes, optimum: 0, ariaLabel: 'How full the disk is' })
  return [element('span', { className: isLow(disk) ? 'low' : '' }, `${Math.round(100 * (total - free) / total)}\u00a0% full, ${bytes(free)} free of ${bytes(total)}`), full]
}

function uptime(seconds) {
  const [days, hours, minutes] = [seconds / 86400, seconds / 3600 % 24, seconds / 60 % 60].map(Math.floor)
  if (days) return `${days} d ${hours} h`
  return hours ? `${hours} h ${minutes} min` : minutes ? `${minutes} min` : `${seconds} s`
}

// holds says in words what a partition or the cluster holds.
export const holds = (usage) => `${usage.behind ? 'about ' : ''}${plural(usage.keys, 'key')}, ${bytes(usage.bytes)}`

// drawPartitions lists the partitions, the largest first.
export function drawPartitions(partitions) {
  const known = partitions.filter((p) => p.usage)
  const sum = (field) => known.reduce((n, p) => n + p.usage[field], 0)
  const rest = known.length < partitions.length ? ` in ${known.length} of ${partitions.length} partitions; the rest is unknown` : ''
  say('#total', known.length ? holds({ keys: sum('keys'), bytes: sum('bytes'), behind: known.some((p) => p.usage.behind) }) + rest : unknown)
  const rows = partitions.toSorted((a, b) => (b.usage?.bytes ?? -1) - (a.usage?.bytes ?? -1))
    .map((p) => [p.partition, p.primary || 'none', ...p.usage ? [number(p.usage.keys), bytes(p.usage.bytes)] : [unknown, unknown]])
  if (drawnRows === JSON.stringify(rows)) return
  drawnRows = JSON.stringify(rows)
  find('#partitions').replaceChildren(table(['Partition', 'Primary', 'Keys', 'Size'], rows))
}
