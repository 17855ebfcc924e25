package clusterkit

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/wait"
	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/internal/testkit/memnet"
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

// pollNode returns a node, and a function that publishes a newer map on it.
func pollNode(t *testing.T) (ck *ClusterKit, publish func() *Map) {
	ck = newStopped(t)
	return ck, func() *Map {
		prev := ck.Map()
		next := *statetest.NewMap(4, 2)
		if prev != nil {
			next.Version = prev.Version + 1
		}
		ck.state.Set(&next)
		return &next
	}
}

// poll requests the path. It returns the status and how long the response took.
func poll(ctx context.Context, t *testing.T, ck *ClusterKit, path string) (status int, took time.Duration) {
	t.Helper()
	began := time.Now()
	got := serve(t, ck, httptest.NewRequestWithContext(ctx, http.MethodGet, path, nil))
	return got.Status, time.Since(began)
}

func TestPolls(t *testing.T) {
	type event func(ck *ClusterKit, publish func() *Map, cancel func())
	for _, tt := range []struct {
		name, query string
		// meanwhile is called after one second, while the poll waits.
		meanwhile event
		status    int
		took      time.Duration
	}{
		{"nothing happens", "version=VERSION&wait=30s", nil, 304, 30 * time.Second},
		{"the map changes", "version=VERSION&wait=30s", func(_ *ClusterKit, publish func() *Map, _ func()) { publish() }, 200, time.Second},
		{"the client goes", "version=VERSION&wait=30s", func(_ *ClusterKit, _ func() *Map, cancel func()) { cancel() }, 304, time.Second},
		{"the server stops", "version=VERSION&wait=30s", func(ck *ClusterKit, _ func() *Map, _ func()) { ck.EndPolls() }, 503, time.Second},
		{"the node stops", "version=VERSION&wait=30s", func(ck *ClusterKit, _ func() *Map, _ func()) { stop(t, ck) }, 503, time.Second},
		{"the map is newer already", "version=0&wait=30s", nil, 200, 0},
		{"nothing is known", "wait=30s", nil, 200, 0},
		{"no wait", "version=VERSION", nil, 304, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ck, publish := pollNode(t)
				query := strings.ReplaceAll(tt.query, "VERSION", fmt.Sprint(publish().Version))
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				var wg sync.WaitGroup
				wg.Go(func() {
					if status, took := poll(ctx, t, ck, "/partitions?"+query); status != tt.status || took != tt.took {
						t.Errorf("%d after %s, want %d after %s", status, took, tt.status, tt.took)
					}
				})
				if tt.meanwhile != nil {
					wait.Sleep(t.Context(), time.Second)
					tt.meanwhile(ck, publish, cancel)
				}
				wg.Wait()
			})
		})
	}
}

func TestPollForTheFirstMap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ck, publish := pollNode(t)
		if status, took := poll(t.Context(), t, ck, "/cluster?wait=2s"); status != 503 || took != 2*time.Second {
			t.Errorf("without a map: %d after %s", status, took)
		}
		time.AfterFunc(time.Second, func() { publish() })
		if status, took := poll(t.Context(), t, ck, "/cluster?wait=2s"); status != 200 || took != time.Second {
			t.Errorf("with the first map: %d after %s", status, took)
		}
		ck.EndPolls()
		if status, took := poll(t.Context(), t, ck, "/cluster?version=9&wait=2s"); status != 503 || took != 0 {
			t.Errorf("after the end of all polls: %d after %s", status, took)
		}
		if status, _ := poll(t.Context(), t, ck, "/cluster"); status != 200 {
			t.Errorf("no poll, after the end of all: %d", status)
		}
	})
}

// TestTheLeaderShowsAtTheEndOfAWait checks that a poll reports a new leader
// when its wait ends. A new leader alone does not publish a new map.
func TestTheLeaderShowsAtTheEndOfAWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ck, publish := pollNode(t)
		now := mapView{m: publish(), leader: "node-1"}
		c := condition{tags: []tag{now.tag()}, wait: 10 * time.Second}
		began := time.Now()
		look := func() mapView {
			if time.Since(began) > time.Second {
				now.leader = "node-2"
			}
			return now
		}
		got, _, covered, err := ck.api.await(httptest.NewRequest(http.MethodGet, "/cluster", nil), c, look)
		if err != nil || covered || got.leader != "node-2" || time.Since(began) != c.wait {
			t.Errorf("%s, covered %v, %v after %s", got.leader, covered, err, time.Since(began))
		}
	})
}

// TestManyPollsAreOneRendering wakes a thousand polls. The response is rendered
// only once.
func TestManyPollsAreOneRendering(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ck, publish := pollNode(t)
		known := publish().Version
		var shown atomic.Int64
		h := ck.api.Handler("/test", ck.api.view(func(s mapView) any {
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

// TestStopEndsPolls sends its polls over connections.
func TestStopEndsPolls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memnet.ForTest(t)
		ck := startReady(t, optionsOn(t, network, "node-1"))
		client := &http.Client{Transport: &http.Transport{DialContext: network.Attach("client").DialContext}}
		defer client.CloseIdleConnections()
		const polls = 20
		ended := make(chan error, polls)
		for range polls {
			go func() {
				resp, err := client.Get(fmt.Sprintf("http://%s/partitions?wait=1m&version=%d", ck.Self().IP, ck.Map().Version+1000))
				if err == nil {
					err = resp.Body.Close()
					if resp.StatusCode != http.StatusServiceUnavailable {
						err = errors.New(resp.Status)
					}
				}
				ended <- err
			}()
		}
		await.True(t, "polls", func() bool { return ck.api.Requests.Waiting.Load() == polls })
		began := time.Now()
		stop(t, ck)
		if took := time.Since(began); took > stopTimeout/2 {
			t.Errorf("the stop took %s", took)
		}
		for range polls {
			if err := <-ended; err != nil {
				t.Errorf("a poll ended with %v", err)
			}
		}
	})
}
