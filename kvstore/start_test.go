package kvstore_test

import (
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
)

// joining returns a node that serves, but cannot join until the network is healed.
func joining(t *testing.T) *testworld.World {
	c := testworld.Start(t).Cluster
	c.ClosePorts("node-1")
	c.Add("node-2")
	return testworld.WorldOf(t, c, "node-2")
}

func TestRequestsWaitForTheFirstMap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := joining(t)
		var clients sync.WaitGroup
		for request, want := range map[string]int{
			"PUT /v1/kv/a": http.StatusNoContent, "GET /v1/kv/absent": http.StatusNotFound,
			"GET /v1/scan": http.StatusOK, "GET /v1/count": http.StatusOK, "GET /v1/watch": http.StatusOK,
		} {
			clients.Go(func() {
				if status, body := w.Send(identity.Login{}, request, http.NoBody, kvwire.HeaderAPIVersion, api.Version); status != want {
					t.Errorf("%s: %d %s", request, status, body)
				}
			})
		}
		clients.Go(func() {
			if err := w.Redis(3).Set(t.Context(), "b", "1", 0).Err(); err != nil {
				t.Errorf("SET: %v", err)
			}
		})

		// This request has the time to find no map, so the others have arrived before the map too.
		status, body := w.Send(identity.Login{}, "PUT /v1/kv/hurried", http.NoBody, kvwire.HeaderTimeout, "100")
		if status != http.StatusServiceUnavailable || !strings.Contains(body, "no cluster map yet") {
			t.Errorf("a request with a short timeout: %d %s", status, body)
		}
		w.Cluster.Heal()
		clients.Wait()
	})
}
