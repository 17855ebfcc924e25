package control

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/memnet"
)

// pollNode returns a node, and a function that publishes a newer map on it.
func pollNode(t *testing.T) (ck *Plane, publish func() *topology.Map) {
	ck = newStopped(t)
	return ck, func() *topology.Map {
		prev := ck.Map()
		next := *statetest.NewMap(4, 2)
		if prev != nil {
			next.Version = prev.Version + 1
		}
		ck.node.State.Set(&next)
		return &next
	}
}

// poll requests the path. It returns the status and how long the response took.
func poll(ctx context.Context, t *testing.T, ck *Plane, path string) (status int, took time.Duration) {
	t.Helper()
	began := time.Now()
	got := serve(t, ck, httptest.NewRequestWithContext(ctx, http.MethodGet, path, nil))
	return got.Status, time.Since(began)
}

func TestPolls(t *testing.T) {
	type event func(ck *Plane, publish func() *topology.Map, cancel func())
	for _, tt := range []struct {
		name, query string
		// meanwhile is called after one second, while the poll waits.
		meanwhile event
		status    int
		took      time.Duration
	}{
		{"nothing happens", "version=VERSION&wait=30s", nil, 304, 30 * time.Second},
		{"the map changes", "version=VERSION&wait=30s", func(_ *Plane, publish func() *topology.Map, _ func()) { publish() }, 200, time.Second},
		{"the client goes", "version=VERSION&wait=30s", func(_ *Plane, _ func() *topology.Map, cancel func()) { cancel() }, 304, time.Second},
		{"the server stops", "version=VERSION&wait=30s", func(ck *Plane, _ func() *topology.Map, _ func()) { ck.EndPolls() }, 503, time.Second},
		{"the node stops", "version=VERSION&wait=30s", func(ck *Plane, _ func() *topology.Map, _ func()) { stop(t, ck) }, 503, time.Second},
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
					_ = sleep.For(t.Context(), time.Second)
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
