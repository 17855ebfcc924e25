package httpapi

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

func TestTags(t *testing.T) {
	for text, want := range map[string]tag{
		`"c:7"`:          {"c", 7, ""},
		` W/"c:7" `:      {"c", 7, ""},
		`"c:7:node.1"`:   {"c", 7, "node.1"},
		`"c:7:n:x"`:      {"c", 7, "n:x"},
		`"c:-1"`:         {},
		`"c"`:            {},
		`c:7`:            {},
		`"c:7`:           {},
		`*`:              {},
		``:               {},
		`"c:seven:node"`: {},
	} {
		got, ok := parseTag(text)
		if ok != (want != tag{}) || ok && got != want {
			t.Errorf("%s: %+v, %v; want %+v", text, got, ok, want)
		}
	}
}

func TestOtherVotersAreANewView(t *testing.T) {
	before := mapView{m: statetest.NewMap(4, 2), leader: "n1", voters: []string{"n1", "n2", "n3"}}
	after := before
	after.voters = []string{"n1", "n2", "n4"}
	held, _ := parseTag(before.tag().String())
	if !held.covers(before.tag()) || held.covers(after.tag()) {
		t.Errorf("%s must cover %s, and not %s", held, before.tag(), after.tag())
	}
}

func FuzzTag(f *testing.F) {
	f.Add(`"c:7:node-1"`)
	f.Add(`W/"5f0c:18446744073709551615"`)
	f.Fuzz(func(t *testing.T, text string) {
		got, ok := parseTag(text)
		if !ok {
			return
		}
		if again, same := parseTag(got.String()); !same || again != got {
			t.Errorf("%q is read as %+v and written as %q", text, got, got.String())
		}
	})
}

func TestCondition(t *testing.T) {
	m := statetest.NewMap(4, 2)
	m.Version = 7
	here := m.ClusterUUID
	for _, tt := range []struct {
		name, header, query, leader string
		// covered is the ETag of a 304 response, or "" if there is a new map.
		covered string
	}{
		{"nothing known", "", "", "", ""},
		{"this map", `"` + here + `:7"`, "", "", `"` + here + `:7"`},
		{"this map, weakly", `W/"` + here + `:7"`, "", "", `"` + here + `:7"`},
		{"an older map", `"` + here + `:6"`, "", "", ""},
		{"a newer map, of another node", `"` + here + `:8"`, "", "", `"` + here + `:8"`},
		{"another cluster's", `"other:8"`, "", "", ""},
		{"one of several", `"other:8", "` + here + `:7"`, "", "", `"` + here + `:7"`},
		{"foreign tags", `"x", W/"y", *`, "", "", ""},
		{"the leader", `"` + here + `:7:n1"`, "", "n1", `"` + here + `:7:n1"`},
		{"another leader", `"` + here + `:7:n1"`, "", "n2", ""},
		{"a leader that is lost", `"` + here + `:7:n1"`, "", "", ""},
		{"no leader before", `"` + here + `:7"`, "", "n1", ""},
		{"this version", "", "?version=7", "", `"` + here + `:7"`},
		{"an older version", "", "?version=6", "", ""},
		{"a newer version", "", "?version=8", "", `"` + here + `:7"`},
		{"the header counts", `"` + here + `:6"`, "?version=8", "", ""},
	} {
		r := httptest.NewRequest(http.MethodGet, "/cluster"+tt.query, nil)
		if tt.header != "" {
			r.Header.Set("If-None-Match", tt.header)
		}
		c, err := parseCondition(r)
		if err != nil {
			t.Fatal(err)
		}
		by, covered := c.covered(mapView{m: m, leader: tt.leader})
		if covered != (tt.covered != "") || covered && by.String() != tt.covered {
			t.Errorf("%s: %v by %s, want %q", tt.name, covered, by, tt.covered)
		}
	}
}

// mapOnly is a node that has nothing but a map.
type mapOnly struct {
	Node
	current atomic.Pointer[topology.Map]
}

func (n *mapOnly) Map() *topology.Map { return n.current.Load() }

// pollAPI returns an API without routes, and a function that publishes a newer map to it.
func pollAPI(t *testing.T) (a *API, publish func() *topology.Map) {
	node := new(mapOnly)
	a = &API{Endpoints: NewEndpoints(), polls: t.Context(), node: node}
	return a, func() *topology.Map {
		next := statetest.NewMap(4, 2)
		if prev := node.Map(); prev != nil {
			next.Version = prev.Version + 1
		}
		node.current.Store(next)
		a.Changed.Notify()
		return next
	}
}

// TestTheLeaderShowsAtTheEndOfAWait checks that a poll reports a new leader
// when its wait ends. A new leader alone does not publish a new map.
func TestTheLeaderShowsAtTheEndOfAWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, publish := pollAPI(t)
		now := mapView{m: publish(), leader: "node-1"}
		c := condition{tags: []tag{now.tag()}, wait: 10 * time.Second}
		began := time.Now()
		look := func() mapView {
			if time.Since(began) > time.Second {
				now.leader = "node-2"
			}
			return now
		}
		got, _, covered, err := a.await(httptest.NewRequest(http.MethodGet, "/cluster", nil), c, look)
		if err != nil || covered || got.leader != "node-2" || time.Since(began) != c.wait {
			t.Errorf("%s, covered %v, %v after %s", got.leader, covered, err, time.Since(began))
		}
	})
}

// TestManyPollsAreOneRendering wakes a thousand polls. The response is rendered
// only once.
func TestManyPollsAreOneRendering(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, publish := pollAPI(t)
		known := publish().Version
		var shown atomic.Int64
		h := a.Handler("/test", a.view(func(s mapView) any {
			shown.Add(1)
			return s.m.Version
		}))
		const polls = 1000
		var wg sync.WaitGroup
		for range polls {
			wg.Go(func() {
				w := httptest.NewRecorder()
				h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, fmt.Sprintf("/test?version=%d&wait=1m", known), nil))
				if want := fmt.Sprintln(known + 1); w.Code != 200 || w.Body.String() != want {
					t.Errorf("%d %s", w.Code, w.Body)
				}
			})
		}
		synctest.Wait()
		publish()
		wg.Wait()
		if got := shown.Load(); got != 1 {
			t.Errorf("%d renderings for %d polls", got, polls)
		}
	})
}
