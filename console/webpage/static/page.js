// Small helpers for the page. All text reaches the page through them, and they escape it. So no name
// or message can hide or reorder the text around it.

import { escapeText } from './escape.js'

export const find = (selector) => document.querySelector(selector)

// libraryOnly is true if an application serves the page that imports clusterkit alone. All paths
// of the store belong to that application.
export const libraryOnly = document.documentElement.classList.contains('library')

const safe = (child) => child instanceof Node ? child : escapeText(String(child))

// fill replaces the children of an element with other elements and texts.
export const fill = (parent, ...children) => parent.replaceChildren(...children.map(safe))

// element creates an element with properties and children.
export function element(name, properties = {}, ...children) {
  const e = document.createElement(name)
  for (const [property, value] of Object.entries(properties)) {
    e[property] = typeof value === 'string' ? escapeText(value) : value
  }
  e.append(...children.map(safe))
  return e
}

// say shows a text, or hides the element if there is none.
export function say(selector, text) {
  const e = find(selector)
  if (e.textContent !== escapeText(text)) fill(e, text) // screen readers read each change
  e.hidden = !text
}

// terms returns the children of a description list. Each description is a text, an element, or a list of them.
export function terms(descriptions) {
  return Object.entries(descriptions).flatMap(([term, parts]) => [element('dt', {}, term), element('dd', {}, ...[parts].flat())])
}

// table creates a table from the titles of its columns and the cells of its rows. A cell is like a
// description in terms.
export function table(titles, rows) {
  const cell = (name, parts, column) => {
    const e = element(name, {}, ...[parts].flat())
    e.dataset.title = titles[column] // a narrow screen may show it in place of the head
    return e
  }
  const row = (name, cells) => element('tr', {}, ...cells.map((parts, column) => cell(name, parts, column)))
  return element('table', {},
    element('thead', {}, row('th', titles)),
    element('tbody', {}, ...rows.map((cells) => row('td', cells))))
}

// update is like fill with one child. It leaves the parent alone if nothing has changed, so that
// selected text and the focus stay.
export function update(parent, child) {
  if (!parent.firstChild?.isEqualNode(child)) fill(parent, child)
}

// note returns a remark that stands in place of content, and failure the message of an error.
export const note = (text) => element('p', { className: 'note' }, text)
export const failure = (error) => element('p', { className: 'note failed', role: 'alert' }, error.message)

// confirmed asks whether to do something, and shows what it would do. Without the word for it
// there is nothing to do.
export async function confirmed(title, text, details, word) {
  const dialog = find('#ask')
  fill(dialog.querySelector('h2'), title)
  fill(dialog.querySelector('p'), text)
  fill(dialog.querySelector('div'), ...details)
  fill(dialog.querySelector('.do'), word)
  dialog.querySelector('.do').hidden = dialog.querySelector('.do').disabled = !word
  dialog.querySelector('.close').onclick = () => dialog.close()
  dialog.returnValue = ''
  dialog.showModal()
  await new Promise((done) => dialog.addEventListener('close', done, { once: true }))
  return dialog.returnValue === 'yes'
}
