// Small helpers for the page.

export const find = (selector) => document.querySelector(selector)

// libraryOnly is true if an application serves the page that imports clusterkit alone. All paths
// of the store belong to that application.
export const libraryOnly = document.documentElement.classList.contains('library')

// element creates an element with properties and children.
export function element(name, properties = {}, ...children) {
  const e = Object.assign(document.createElement(name), properties)
  e.append(...children)
  return e
}

export const number = (n) => n.toLocaleString('en')

export const plural = (n, one, many = `${one}s`) => `${number(n)} ${n === 1 ? one : many}`

// byID puts node-2 before node-10.
export const byID = new Intl.Collator('en', { numeric: true }).compare

// say shows a text, or hides the element if there is none.
export function say(selector, text) {
  if (find(selector).textContent !== text) find(selector).textContent = text // screen readers read each change
  find(selector).hidden = !text
}

// bytes formats a size as kvctl does.
export function bytes(n) {
  for (const unit of ['B', 'KiB', 'MiB', 'GiB', 'TiB']) {
    if (n < 1000 || unit === 'TiB') return `${n.toFixed(unit === 'B' ? 0 : 1)}\u00a0${unit}`
    n /= 1024
  }
}

// brief returns the beginning of a text, or of the base64 that the API sends in its place.
export function brief(text, base64) {
  const whole = text ?? base64 ?? ''
  return whole.slice(0, 200) + (whole.length > 200 ? '…' : '') + (base64 ? ' (base64)' : '')
}

// expiry describes a time to live in milliseconds, if there is one.
export const expiry = (ttl) => ttl ? `, expires in ${Math.round(ttl / 1000)} seconds` : ''

export const clock = (time) => new Date(time).toLocaleTimeString([], { hour12: false })

// table creates a table from the titles of its columns and the texts of its rows.
export function table(titles, rows) {
  const cell = (name, textContent, column) => {
    const e = element(name, { textContent })
    e.dataset.title = titles[column] // a narrow screen may show it in place of the head
    return e
  }
  const cells = (name, texts) => element('tr', {}, ...texts.map((text, column) => cell(name, text, column)))
  return element('div', { className: 'wide' }, element('table', {},
    element('thead', {}, cells('th', titles)), element('tbody', {}, ...rows.map((row) => cells('td', row)))))
}

// confirmed asks whether to do something, and shows what it would do. Without the word for it
// there is nothing to do.
export async function confirmed(title, text, details = [], word = 'Do it') {
  const dialog = find('#ask')
  dialog.querySelector('h2').textContent = title
  dialog.querySelector('p').textContent = text
  dialog.querySelector('div').replaceChildren(...details)
  dialog.querySelector('.do').textContent = word
  dialog.querySelector('.do').hidden = dialog.querySelector('.do').disabled = !word
  dialog.querySelector('.close').onclick = () => dialog.close()
  dialog.returnValue = ''
  dialog.showModal()
  await new Promise((done) => dialog.addEventListener('close', done, { once: true }))
  return dialog.returnValue === 'yes'
}
