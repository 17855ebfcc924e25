package browser

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// consoleProxy stands before a node, and answers some requests in its place. The page cannot go
// around it, because the node refuses a page from another port.
type consoleProxy struct {
	*httptest.Server
	routes atomic.Pointer[http.ServeMux]
	node   http.Handler
}

func (w consoleWorld) newProxy(t *testing.T) *consoleProxy {
	t.Helper()
	node := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: w.cluster.Nodes()[0].HTTPAddr})
	node.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	p := &consoleProxy{node: node}
	p.replace(nil)
	p.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { p.routes.Load().ServeHTTP(w, r) }))
	t.Cleanup(func() {
		p.replace(nil)
		p.CloseClientConnections()
		p.Close()
	})
	return p
}

// replace sets the handlers of some paths. The node gets all other requests.
func (p *consoleProxy) replace(handlers map[string]http.HandlerFunc) {
	routes := http.NewServeMux()
	routes.Handle("/", p.node)
	for path, handler := range handlers {
		routes.Handle(path, handler)
	}
	p.routes.Store(routes)
}

func neverAnswer(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

func stallInTheBody(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	_, _ = io.WriteString(w, `{"nodes":[`)
	_ = http.NewResponseController(w).Flush()
	<-r.Context().Done()
}

func answerWith(answer any) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(answer) }
}

func (w consoleWorld) checkSilence(t *testing.T) {
	proxy := w.newProxy(t)
	saysNoAnswer := func() {
		t.Helper()
		await.NoError(t, "the page to say that it has no answer", func() error {
			verdict := evaluate[string](t, w.page, `[...document.querySelectorAll("#summary")].map((e) => e.className + ": " + e.textContent).join()`)
			if strings.HasPrefix(verdict, "good: Loading") {
				t.Fatal("the page is green before it has an answer")
			}
			if !strings.HasPrefix(verdict, "bad: No response from") {
				return fmt.Errorf("the verdict is %q", verdict)
			}
			return nil
		})
	}

	// The node falls silent while the page gets its files. Navigate would wait for them.
	proxy.replace(map[string]http.HandlerFunc{"/console/": neverAnswer})
	visit(t, w.page, "about:blank")
	evaluate[string](t, w.page, fmt.Sprintf("location.href = %q", proxy.URL))
	await.True(t, "the page", func() bool { return "http://"+hostOf(t, w.page) == proxy.URL })
	saysNoAnswer()

	// It falls silent before its first answer.
	proxy.replace(map[string]http.HandlerFunc{"/cluster": neverAnswer})
	w.load(t, proxy.URL)
	saysNoAnswer()
	proxy.replace(nil)
	sees(t, w.page, "#summary.good", "Healthy: 4 partitions available")

	// It falls silent later, within an answer.
	proxy.replace(map[string]http.HandlerFunc{kvwire.PathPartitionStates: stallInTheBody})
	saysNoAnswer()
	sees(t, w.page, "#trouble", "timed out after 4 seconds. Last updated at")
	proxy.replace(nil)
	sees(t, w.page, "#summary.good", "Healthy: 4 partitions available")
}

// checkMessages puts a character that reverses text into all that the page shows of the cluster.
func (w consoleWorld) checkMessages(t *testing.T) {
	const odd, escaped = "a\u202eb", `a\u202eb`
	type object = map[string]any
	proxy := w.newProxy(t)
	proxy.replace(map[string]http.HandlerFunc{
		"/cluster": answerWith(object{
			"cluster_name": odd, "leader": "node-1", "config": object{"replication_factor": 1},
			"nodes": []object{{"id": "node-1", "name": odd, "zone": odd, "ip": proxy.Listener.Addr().String(), "alive": true}},
		}),
		"/moves": answerWith(object{"moves": []object{{"kind": "release", "node": "node-1", "waiting": odd}}}),
		kvwire.PathPartitionStates: answerWith(object{
			"partitions": []object{{"partition": "partition-0", "blocked": odd}},
			"warnings":   []object{{"cluster": true, "message": odd}},
		}),
		kvwire.PathHistory: answerWith(api.History{Samples: []api.Sample{}, Events: []api.Event{{Time: time.Now(), Text: odd}}}),
		kvwire.PathScan:    func(w http.ResponseWriter, _ *http.Request) { http.Error(w, odd, http.StatusBadRequest) },
	})
	w.load(t, proxy.URL)
	for _, selector := range []string{"#cluster", "#summary", "#warnings", "#node-node-1 p", "#node-node-1 dl", "#moves"} {
		sees(t, w.page, selector, escaped)
	}
	click(t, w.page, ".copy.stuck")
	sees(t, w.page, "#ask", escaped)
	click(t, w.page, "#ask .close")
	opensView(t, w.page, "activity")
	sees(t, w.page, "#events", escaped)
	opensView(t, w.page, "data")
	sees(t, w.page, "#keys", escaped)
	if html := evaluate[string](t, w.page, "document.documentElement.outerHTML"); strings.Contains(html, odd) {
		t.Errorf("the page has the character itself:\n%+q", html)
	}
}

// checkSlowOrder lets the node return a slow request that is older than all the latest ones.
func (w consoleWorld) checkSlowOrder(t *testing.T) {
	request := func(key string, seconds float64) api.SlowRequest {
		return api.SlowRequest{Time: time.Now(), Key: []byte(key), Seconds: seconds, Waits: []api.Wait{{Cause: "fsync", Seconds: seconds}}}
	}
	stall, latest, brief := request("stall", 9), request("latest", 1), request("brief", 0.2)
	proxy := w.newProxy(t)
	proxy.replace(map[string]http.HandlerFunc{kvwire.PathSlow: answerWith(api.SlowRequests{
		Thresholds: map[string]float64{"node-1": 1},
		Requests:   []api.SlowRequest{latest}, Slowest: []api.SlowRequest{stall, latest}, BelowThreshold: []api.SlowRequest{brief},
	})})
	w.load(t, proxy.URL+"/#activity")
	sees(t, w.page, "#slow", "stall")
	if keys := evaluate[string](t, w.page, `[...document.querySelectorAll("#slow .name")].map((cell) => cell.textContent).join()`); keys != "stall,latest,brief" {
		t.Errorf("the slow requests are %s", keys)
	}
}

// checkHistory lets node-1 answer first. Then node-2 answers, which knows nothing of the requests to
// node-1, and has seen the same events later.
func (w consoleWorld) checkHistory(t *testing.T) {
	start := time.Now().Add(-2 * time.Minute)
	samples := func(intervals int, requests uint64) (all []api.Sample) {
		for i := range intervals {
			all = append(all, api.Sample{Time: start.Add(time.Duration(i) * 10 * time.Second), Seconds: 10, Requests: requests})
		}
		return all
	}
	event := func(seconds time.Duration, text string) api.Event {
		return api.Event{Time: start.Add(seconds * time.Second), Text: text}
	}
	proxy := w.newProxy(t)
	proxy.replace(map[string]http.HandlerFunc{kvwire.PathHistory: answerWith(api.History{
		Node: "node-1", Cluster: true, Samples: samples(3, 8000), EventsSince: start,
		Nodes:  map[string][]api.Sample{"node-1": samples(3, 7900), "node-2": samples(3, 100)},
		Events: []api.Event{event(0, "node-2 has joined"), event(10, "node-3 is down"), event(11, "node-3 is back"), event(20, "node-3 is down")},
	})})
	w.load(t, proxy.URL+"/#activity")
	sees(t, w.page, "#rate", "800 requests/s at ")

	opensView(t, w.page, "cluster")
	proxy.replace(map[string]http.HandlerFunc{kvwire.PathHistory: answerWith(api.History{
		Node: "node-2", Cluster: true, Samples: samples(5, 100), EventsSince: start.Add(11 * time.Second),
		Nodes: map[string][]api.Sample{"node-2": samples(5, 100)},
		Events: []api.Event{
			event(12, "node-2 has joined"), event(21, "node-3 is down"), event(30, "node-1 is down"),
			event(31, "node-2 took over 1 partition from node-1"), event(32, "node-2 took over 1 partition from node-1"),
			event(33, "node-2 took over 3 partitions from node-1"),
		},
	})})
	modules(t, w.page, "activity/history")
	evaluate[bool](t, w.page, `modules["activity/history"].refreshHistory(), true`)
	opensView(t, w.page, "activity")
	sees(t, w.page, "#rate", "10 requests/s at ")
	if labels := evaluate[string](t, w.page, `document.querySelector("#requests").textContent`); !strings.Contains(labels, "800") {
		t.Errorf("the chart has lost the requests to node-1: its labels are %s", labels)
	}
	sees(t, w.page, "#events", "node-3 is down 2 times since")
	sees(t, w.page, "#events-since", "recorded since "+evaluate[string](t, w.page, `document.querySelector("#events li:last-child time").textContent`))
	sees(t, w.page, "#events", "node-2 took over 5 partitions from node-1 in 3 steps since")
	if lines, repeated := count(t, w.page, "#events li"), count(t, w.page, "#events small"); lines != 5 || repeated != 2 {
		t.Errorf("the events have %d lines, of which %d have a count, want 5 and 2", lines, repeated)
	}

	click(t, w.page, `#series a[href="#activity?nodes=each"]`)
	sees(t, w.page, "#series [aria-current=true]", "Per node")
	const points = `[...document.querySelectorAll("#requests .rate")].map((line) => line.textContent + ": " + line.getAttribute("d").match(/[ML]/g).length).join()`
	if got := evaluate[string](t, w.page, points); got != "node-1: 3,node-2: 5" {
		t.Errorf("the lines have these numbers of points: %s", got)
	}
}
