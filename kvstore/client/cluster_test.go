package client

import (
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// The node ignores the cluster that a request names. It loses its first write,
// and a node of another cluster takes its address. That one names no cluster while it starts, and
// does not know the request ID.
func TestUncertainWriteIsNotRetriedInAnotherCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFakeNetwork(t)
		var writes, reportsSince atomic.Int64
		addr := n.serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case asksForCluster(r) && writes.Load() > 0 && reportsSince.Add(1) < 5:
				fail(w, api.CodeUnavailable)
			case r.Method == http.MethodGet:
				fmt.Fprintf(w, `{"cluster_uuid":"cluster-%d"}`, min(writes.Load(), 1))
			case writes.Add(1) == 1:
				panic(http.ErrAbortHandler)
			default:
				stored(w)
			}
		}))
		c := n.client(Config{Endpoints: []string{addr}, RequestIDs: OnAllWrites})
		_, err := c.Set(t.Context(), "k", nil)
		if !errors.Is(err, api.ErrOutcomeUnknown) || errors.Is(err, api.ErrConflict) || writes.Load() != 1 {
			t.Errorf("%v after %d writes, want an unknown outcome after one", err, writes.Load())
		}
		if _, err := c.Set(t.Context(), "k", nil); err != nil {
			t.Errorf("the next write: %v", err)
		}
	})
}
