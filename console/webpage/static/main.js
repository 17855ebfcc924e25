// The page shows the view that its address names, and keeps asking the cluster.

import { dropRefusal, showWarningOfLastPage } from './actions.js'
import { showActivity, startActivity } from './activity/view.js'
import { currentAddress, views } from './address.js'
import { startCluster } from './cluster/view.js'
import { showData, startData } from './data/view.js'
import { find, libraryOnly } from './page.js'

function showView() {
  const { view, parameters } = currentAddress()
  for (const name of views) {
    find(`#view-${name}`).hidden = name !== view
    find(`#tab-${name}`).ariaCurrent = name === view ? 'page' : null
  }
  if (view === 'cluster') return
  find(`#tab-${view}`).href = location.hash // the tab leads back to what the view has shown last
  if (view === 'activity') showActivity(parameters)
  if (view === 'data') showData(parameters)
}

document.documentElement.classList.add('started')
showWarningOfLastPage()
startCluster()
if (!libraryOnly) {
  startActivity()
  startData()
}
addEventListener('hashchange', showView)
addEventListener('hashchange', dropRefusal)
showView()
