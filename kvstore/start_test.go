package kvstore

import (
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// joining returns a node that serves, but whose ClusterKit has not started.
func joining(t *testing.T) *world {
	first := start(t, "")
	return prepare(t, clusterkit.Options{NodeID: "node-2", DataDir: t.TempDir(), JoinAddr: first.httpAddr})
}

func TestRequestsWaitForTheFirstMap(t *testing.T) {
	t.Parallel()
	w := joining(t)
	var clients sync.WaitGroup
	for request, want := range map[string]int{
		"PUT /v1/kv/a": http.StatusNoContent, "GET /v1/kv/absent": http.StatusNotFound,
		"GET /v1/scan": http.StatusOK, "GET /v1/count": http.StatusOK, "GET /v1/watch": http.StatusOK,
	} {
		clients.Go(func() {
			if status, body := w.send(identity.Login{}, request, http.NoBody, api.HeaderAPIVersion, api.Version); status != want {
				t.Errorf("%s: %d %s", request, status, body)
			}
		})
	}
	clients.Go(func() {
		c := redis.NewClient(&redis.Options{Addr: w.redisAddr, MaxRetries: -1, ReadTimeout: -1})
		defer c.Close()
		if err := c.Set(t.Context(), "b", "1", 0).Err(); err != nil {
			t.Errorf("SET: %v", err)
		}
	})

	// This request has the time to find no map, so the others have arrived before the map too.
	status, body := w.send(identity.Login{}, "PUT /v1/kv/hurried", http.NoBody, api.HeaderTimeout, "100")
	if status != http.StatusServiceUnavailable || !strings.Contains(body, "no cluster map yet") {
		t.Errorf("a request with a short timeout: %d %s", status, body)
	}
	must(t, w.ck.StartInBackground())
	clients.Wait()
}
