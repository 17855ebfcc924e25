package clusterkit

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
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi/apitest"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state/statetest"
)

// samples returns the values in the registry by name{label="value",...}.
func samples(t *testing.T, g prometheus.Gatherer) map[string]float64 {
	t.Helper()
	families, err := g.Gather()
	if err != nil {
		t.Fatal(err)
	}
	out := make(map[string]float64)
	for _, family := range families {
		for _, m := range family.GetMetric() {
			var labels []string
			for _, l := range m.GetLabel() {
				labels = append(labels, l.GetName()+"="+l.GetValue())
			}
			name := family.GetName() + "{" + strings.Join(labels, ",") + "}"
			switch {
			case m.GetGauge() != nil:
				out[name] = m.GetGauge().GetValue()
			case m.GetCounter() != nil:
				out[name] = m.GetCounter().GetValue()
			default:
				out[name] = float64(m.GetHistogram().GetSampleCount())
			}
		}
	}
	return out
}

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
	for name := range samples(t, ck.opts.Gatherer) {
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
	ck.state.Set(statetest.NewMap(4, 2))
	serve(t, ck, httptest.NewRequest(http.MethodGet, "/partitions?version=9&wait=5ms", nil))
	serve(t, ck, httptest.NewRequest(http.MethodGet, "/partitions", nil))
	got := samples(t, ck.opts.Gatherer)
	if got["clusterkit_http_request_duration_seconds{route=/partitions}"] != 1 {
		t.Errorf("%v", got)
	}
	for _, code := range []string{"200", "304"} {
		if got["clusterkit_http_requests_total{code="+code+",method=GET,route=/partitions}"] != 1 {
			t.Errorf("code %s: %v", code, got)
		}
	}
}

func TestCauseOfAPrimary(t *testing.T) {
	m := statetest.Settle(t, statetest.FourNodes(t))
	primary := m.Partitions[0].Primary
	others := slices.DeleteFunc(slices.Clone(m.Partitions[0].Desired), func(id string) bool { return id == primary })
	n := m.Node(primary)
	ref := state.Session{Node: primary, Incarnation: n.Incarnation}
	all := func(m *Map) (refs []state.Session) {
		for _, n := range m.Nodes {
			refs = append(refs, state.Session{Node: n.ID, Incarnation: n.Incarnation})
		}
		return refs
	}
	again := state.Register{Node: *n}
	again.Node.Incarnation++
	dark := statetest.Apply(t, m, state.EndSession{Term: statetest.Term, Sessions: all(m)})
	emptied := *n
	emptied.Store, emptied.RaftID = "another", primary+"/another"
	emptied.Incarnation++
	for _, tt := range []struct {
		name    string
		from    *Map
		command state.Command
		want    primaryCause
	}{
		{"lost", m, state.EndSession{Term: statetest.Term, Sessions: []state.Session{ref}}, causeFailover},
		{"stopped", m, state.EndSession{Sessions: []state.Session{ref}}, causeStopped},
		{"handed over", m, state.Transfer{TransferRequest: state.TransferRequest{Partition: 0, Epoch: m.Partitions[0].Epoch, From: primary, To: others[0]}}, causeHandedOver},
		{"restarted", m, again, causeRestarted},
		{"all are gone", m, state.EndSession{Term: statetest.Term, Sessions: all(m)}, ""},
		{"one is back", dark, again, causeReturned},
		{"back without its disk", statetest.Apply(t, m, state.EndSession{Term: statetest.Term, Sessions: []state.Session{ref}}), state.Register{Node: emptied}, ""},
		{"forced", dark, nil, causeForced},
		{"nothing", m, state.Pause{Paused: true}, ""},
	} {
		from := tt.from
		if tt.want == causeForced {
			// The only node that is up is empty.
			fresh := statetest.Register("n9", "s9", 1)
			from = statetest.Apply(t, dark, fresh)
			tt.command = state.AcceptDataLoss{Partition: 0, Epoch: from.Partitions[0].Epoch, Node: "n9"}
		}
		next := statetest.Apply(t, from, tt.command)
		if got := causeOf(from, next, 0); got != tt.want {
			t.Errorf("%s: %q, want %q: %s", tt.name, got, tt.want, next.Partitions[0].Reason)
		}
	}
	bootstrapped := statetest.NewMap(1, 1)
	withNode := statetest.Apply(t, bootstrapped, statetest.Register("n1", "s1", 1))
	assigned := statetest.Apply(t, withNode, state.Plan{Term: statetest.Term, Desired: []state.PlannedNodes{{Partition: 0, Nodes: []string{"n1"}}}})
	if got := causeOf(withNode, assigned, 0); got != causeAssigned {
		t.Errorf("first assignment: %q", got)
	}
	empty := statetest.Register("n1", "s2", 2)
	empty.Node.RaftID = "n1/s2"
	wiped := statetest.Apply(t, statetest.Apply(t, assigned, state.EndSession{Term: statetest.Term, Sessions: all(assigned)}), empty)
	if before := statetest.Apply(t, assigned, state.EndSession{Term: statetest.Term, Sessions: all(assigned)}); causeOf(before, wiped, 0) != causeNone {
		t.Errorf("the only disk is lost: %q: %s", causeOf(before, wiped, 0), wiped.Partitions[0].Reason)
	}
}

func TestMapCountersBeginWhenTheNodeHasJoined(t *testing.T) {
	joined := false
	c := newMapCounters(func(*Map) bool { return joined })
	registry := prometheus.NewRegistry()
	registry.MustRegister(c)
	m := statetest.ThreeNodes(t)
	c.observe(nil, m)
	dead := statetest.Lose(m, t, "n1")
	c.observe(m, dead)
	if got := samples(t, registry)["clusterkit_map_changes_total{}"]; got != 0 {
		t.Errorf("history counts: %v", got)
	}
	joined = true
	c.observe(m, dead)
	joined = false
	c.observe(m, dead)
	if got := samples(t, registry)["clusterkit_map_changes_total{}"]; got != 2 {
		t.Errorf("two changes after it has joined: %v", got)
	}
}
