// Numbers, sizes and times in words.

export const number = (n) => n.toLocaleString('en')

export const plural = (n, one, many = `${one}s`) => `${number(n)} ${n === 1 ? one : many}`

// perSecond formats a rate, with a decimal only if it is small.
export const perSecond = (rate) => rate > 0 && rate < 9.95 ? rate.toFixed(1) : number(Math.round(rate))

// byID puts node-2 before node-10.
export const byID = new Intl.Collator('en', { numeric: true }).compare

// size formats a number of bytes as kvctl does.
export function size(n) {
  for (const unit of ['B', 'KiB', 'MiB', 'GiB', 'TiB']) {
    if (n < 1000 || unit === 'TiB') return `${n.toFixed(unit === 'B' ? 0 : 1)}\u00a0${unit}`
    n /= 1024
  }
}

export function duration(seconds) {
  const [days, hours, minutes] = [seconds / 86400, seconds / 3600 % 24, seconds / 60 % 60].map(Math.floor)
  if (days) return `${number(days)} d ${hours} h`
  if (hours) return `${hours} h ${minutes} min`
  return minutes ? `${minutes} min` : `${seconds} s`
}

// timeToLive formats the milliseconds that a key has left.
export const timeToLive = (ms) => duration(Math.ceil(ms / 1000))

export const clock = (time) => new Date(time).toLocaleTimeString([], { hourCycle: 'h23' })
