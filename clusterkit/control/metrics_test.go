package control

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil/promlint"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/apitest"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
)

func TestMetricsAreWellNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := aloneOptions(t)
		registry := prometheus.NewPedanticRegistry()
		o.Registerer = registry
		ck := startReady(t, o)
		serve(t, ck, httptest.NewRequest(http.MethodGet, "/cluster", nil))
		families, err := registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		problems, err := promlint.NewWithMetricFamilies(families).Lint()
		if err != nil {
			t.Fatal(err)
		}
		for _, p := range problems {
			t.Errorf("%s: %s", p.Metric, p.Text)
		}
		for _, family := range families {
			if !strings.HasPrefix(family.GetName(), "clusterkit_") {
				t.Errorf("%s does not begin with clusterkit_", family.GetName())
			}
		}
		if len(families) < 20 {
			t.Errorf("there are %d metrics only", len(families))
		}
		stop(t, ck)
		if families, err := registry.Gather(); err != nil || len(families) != 0 {
			t.Errorf("after the stop there are %d metrics, %v", len(families), err)
		}
	})
}

// TestLabelsAreBounded checks that requests of clients cannot create new time
// series.
func TestLabelsAreBounded(t *testing.T) {
	ck := newStopped(t)
	for range 2 {
		for _, path := range []string{"/nowhere", "/nodes/a", "/nodes/b", "/metadata/a", "/metadata/b", "/partitions/key?key=a", "/%2e%2e/x", "/cluster"} {
			for _, method := range []string{"GET", "POST", "BREW", "WHEN"} {
				ck.Handler().ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(method, path, nil))
			}
		}
	}
	known := map[string]bool{httpapi.NoRoute: true}
	for path := range apitest.APISpec().At("paths") {
		known[path] = true
	}
	found := 0
	for name := range apitest.MetricSamples(t, ck.opts.Gatherer) {
		if !strings.HasPrefix(name, "clusterkit_http_requests_total") {
			continue
		}
		found++
		for label := range strings.SplitSeq(name[strings.Index(name, "{")+1:len(name)-1], ",") {
			key, value, _ := strings.Cut(label, "=")
			switch key {
			case "route":
				if !known[value] {
					t.Errorf("%s: the route is a client's choice", name)
				}
			case "method":
				if !slices.Contains([]string{"GET", "POST", httpapi.OtherMethod}, value) {
					t.Errorf("%s: the method is a client's choice", name)
				}
			case "code":
				if !slices.Contains([]string{"404", "405", "503"}, value) {
					t.Errorf("%s: unexpected code", name)
				}
			default:
				t.Errorf("%s: unexpected label", name)
			}
		}
	}
	if found < 5 || found > 12 {
		t.Errorf("%d series", found)
	}
}

// TestPollsAreNotSlow checks that the latency of a response does not include
// the time that the client asked to wait.
func TestPollsAreNotSlow(t *testing.T) {
	ck := newStopped(t)
	ck.node.State.Set(statetest.NewMap(4, 2))
	serve(t, ck, httptest.NewRequest(http.MethodGet, "/partitions?version=9&wait=5ms", nil))
	serve(t, ck, httptest.NewRequest(http.MethodGet, "/partitions", nil))
	got := apitest.MetricSamples(t, ck.opts.Gatherer)
	if got["clusterkit_http_request_duration_seconds{route=/partitions}"] != 1 {
		t.Errorf("%v", got)
	}
	for _, code := range []string{"200", "304"} {
		if got["clusterkit_http_requests_total{code="+code+",method=GET,route=/partitions}"] != 1 {
			t.Errorf("code %s: %v", code, got)
		}
	}
}
