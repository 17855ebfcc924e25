// Package browser tests the console in Chromium, against real nodes. "make test-modules" runs the tests.
// It is a module of its own, so that importers of clusterkit do not depend on chromedp.
package browser
