// The address of the page names a view and what it shows, as in #data?db=1&prefix=user:&key=user:7.
// It is all in the fragment, so no key reaches the log of a proxy that way.

import { fromURL, toURL } from './bytes.js'
import { libraryOnly } from './page.js'

export const views = libraryOnly ? ['cluster'] : ['cluster', 'activity', 'data']

// currentAddress returns the view and its parameters, whose values are byte strings.
export function currentAddress() {
  const [, view, query] = location.hash.match(/^#?([^?]*)\??(.*)$/)
  if (!views.includes(view)) return { view: views[0], parameters: {} }
  const pairs = [...query.matchAll(/([^&=]+)=([^&]*)/g)].map(([, name, value]) => [name, fromURL(value)])
  return { view, parameters: Object.fromEntries(pairs) }
}

// addressOf returns the fragment for a view. It leaves out the parameters that are empty or 0.
export function addressOf(view, parameters = {}) {
  const pairs = Object.entries(parameters).filter(([, value]) => value)
  const query = pairs.map(([name, value]) => `${name}=${toURL(String(value))}`).join('&')
  return query ? `#${view}?${query}` : `#${view}`
}
