package browser

import (
	"context"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/fetch"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// fate is what happens to a request of the page.
type fate int

const (
	passes fate = iota
	// dropped is what Chromium does to a request that is connecting when an address of the machine
	// changes, such as at the start of a container.
	dropped
	// hangs means that no answer ever arrives.
	hangs
	// unknown is the answer of a node that does not know whether a change was made.
	unknown
)

// lossyNetwork gives chosen requests of a page another fate than to pass.
type lossyNetwork struct {
	t  *testing.T
	mu sync.Mutex
	// planned has, by path, the fates of the next requests.
	planned map[string][]fate
	// unreachable is the address of a node to which all requests are dropped, or "".
	unreachable string
}

func newLossyNetwork(t *testing.T, page context.Context) *lossyNetwork {
	t.Helper()
	n := &lossyNetwork{t: t, planned: map[string][]fate{}}
	page, cancel := context.WithCancel(page)
	requests := chromedp.Events(page, fetch.RequestPaused)
	var deciding sync.WaitGroup
	deciding.Go(func() {
		for request, err := range requests {
			if err != nil {
				return
			}
			n.decide(page, request)
		}
	})
	t.Cleanup(func() {
		cancel()
		deciding.Wait()
	})
	_, err := chromedp.Call(page, fetch.Enable, fetch.EnableParams{})
	must(t, "intercept the requests", err)
	return n
}

// decide gives a request its fate. It ignores the errors of Chromium, which mean that the page no
// longer waits for the request.
func (n *lossyNetwork) decide(page context.Context, paused fetch.EventRequestPaused) {
	request, id := paused.Request, paused.RequestID
	if request.Method == http.MethodPost && request.Headers["Clusterkit-Api-Version"] != "1" {
		n.t.Errorf("the request for %s does not name the API version", request.URL)
	}
	switch n.nextFate(request.URL) {
	case passes:
		_, _ = chromedp.Call(page, fetch.ContinueRequest, fetch.ContinueRequestParams{RequestID: id})
	case dropped:
		_, _ = chromedp.Call(page, fetch.FailRequest, fetch.FailRequestParams{RequestID: id, ErrorReason: network.ErrorReasonConnectionAborted})
	case unknown:
		body := []byte(`{"error": {"code": "unknown", "message": "the outcome is unknown"}}`)
		_, _ = chromedp.Call(page, fetch.FulfillRequest, fetch.FulfillRequestParams{RequestID: id, ResponseCode: http.StatusGatewayTimeout, Body: body})
	case hangs:
	}
}

func (n *lossyNetwork) nextFate(address string) fate {
	n.mu.Lock()
	defer n.mu.Unlock()
	parsed, err := url.Parse(address)
	if err == nil && parsed.Host == n.unreachable {
		return dropped
	}
	if err != nil || len(n.planned[parsed.Path]) == 0 {
		return passes
	}
	fates := n.planned[parsed.Path]
	n.planned[parsed.Path] = fates[1:]
	return fates[0]
}

func (n *lossyNetwork) setUnreachable(host string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.unreachable = host
}

// during sets the fates of the next requests for a path. It calls trigger, and waits for those requests.
func (n *lossyNetwork) during(trigger func(), path string, fates ...fate) {
	n.t.Helper()
	n.mu.Lock()
	n.planned[path] = fates
	n.mu.Unlock()
	trigger()
	await.True(n.t, "the requests for "+path, func() bool {
		n.mu.Lock()
		defer n.mu.Unlock()
		return len(n.planned[path]) == 0
	})
}

func TestConsoleOutlastsLostRequests(t *testing.T) {
	t.Parallel()
	need.Time(t)
	app := &libraryApp{t: t}
	app.add(func() {})
	page := browser(t, harness.Within(t, 3*time.Minute), "about:blank")
	lossy := newLossyNetwork(t, page)
	open := func() { visit(t, page, "http://"+app.nodes[0].Self().IP+"/console/") }
	askToPause := func() { pressWithKeyboard(t, page, "#pause") }
	confirm := func() { press(t, page, "#ask .do") }

	// The page gets the files that it lacks: its script, an import of that script, and its style.
	for _, file := range []string{"main.js", "data/elements.js", "style.css"} {
		lossy.during(open, "/console/"+file, dropped)
		seesStyle(t, page)
		sees(t, page, "#cluster", "connected to")
	}

	app.add(func() {})
	// warningOnNextNode makes the page go to the other node, and returns the warning that it shows there.
	warningOnNextNode := func() string {
		sees(t, page, "#node-node-2", "up")
		host := hostOf(t, page)
		lossy.setUnreachable(host)
		leaves(t, page, host)
		lossy.setUnreachable("")
		warning, err := chromedp.Run(page, chromedp.Evaluate[string](`document.querySelector("#refusal").innerText`))
		must(t, "read the warning", err)
		return warning
	}

	// A question that the user has not answered has sent nothing.
	askToPause()
	sees(t, page, "#ask[open]", "Pause rebalancing?")
	if warning := warningOnNextNode(); warning != "" {
		t.Errorf("after an open question, the page warns: %s", warning)
	}

	for name, fates := range map[string][]fate{"two dropped requests": {dropped, dropped}, "a request that hangs": {hangs}, "an unknown outcome": {unknown}} {
		askToPause()
		lossy.during(confirm, "/moves/pause", fates...)
		if warning := warningOnNextNode(); !strings.Contains(warning, "The action may or may not have been applied") {
			t.Errorf("after %s, the page warns: %q", name, warning)
		}
		open()
		sees(t, page, "#cluster", "connected to")
	}

	// One dropped request does not fail an action.
	askToPause()
	lossy.during(confirm, "/moves/pause", dropped)
	sees(t, page, "#still", "Rebalancing is paused")
}

// seesStyle waits until the style of the page hides the parts that only the store has.
func seesStyle(t *testing.T, page context.Context) {
	t.Helper()
	await.True(t, "the style", func() bool {
		hidden, err := chromedp.Run(page, chromedp.Evaluate[bool](`document.readyState === "complete" && !document.querySelector(".store").checkVisibility()`))
		return err == nil && hidden // it fails while the page loads
	})
}
