// Times to live that count down on the page, without a further request.

import { timeToLive } from '../format.js'
import { element, fill } from '../page.js'

const tick = 250

// expiryOf returns the time of the browser at which a key expires that a node has just described.
// It returns undefined for a key without a time to live.
export const expiryOf = ({ ttl_ms: left }) => left ? Date.now() + left : undefined

// countdown returns an element that shows the time until an expiry.
export function countdown(expiry) {
  if (!expiry) return element('span', {}, 'none')
  const shown = element('span')
  shown.dataset.expiry = expiry
  draw(shown)
  return shown
}

// startCountdowns keeps all countdowns on the page current.
export function startCountdowns() {
  setInterval(() => document.querySelectorAll('[data-expiry]').forEach(draw), tick)
}

function draw(shown) {
  const left = shown.dataset.expiry - Date.now()
  const text = left > 0 ? timeToLive(left) : 'expired'
  if (shown.textContent === text) return
  fill(shown, text)
  shown.classList.toggle('expired', left <= 0)
}
