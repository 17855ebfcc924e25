package replica_test

import (
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// deletions is a feature that counts the committed deletions on its node.
type deletions struct {
	feature.Base
	count atomic.Int64
}

func newDeletions(c *core.Core) (*deletions, error) {
	d := new(deletions)
	c.Replicas.OnCommit(func(_ int, effects []effect.Effect) {
		for _, e := range effects {
			if e.Kind == effect.Delete {
				d.count.Add(1)
			}
		}
	})
	return d, nil
}

func (d *deletions) Routes() []rest.Route {
	get := func(w http.ResponseWriter, _ *http.Request) { rest.WriteJSON(w, d.count.Load()) }
	return []rest.Route{{Path: "/v1/deletions", Methods: []rest.Method{rest.Get(get)}}}
}

func TestAFeatureHearsOfEachCommitOnEachReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := storetest.StartWith(t, storetest.NewControl(t, 2, "a", "b", "c"), newDeletions, "a", "b", "c")
		for _, key := range []string{"x", "y"} {
			nodes["a"].Set(key, "value")
			nodes["b"].Delete(key)
		}
		for id, node := range nodes {
			await.True(t, id+" has counted both deletions", func() bool {
				return node.Fetch(http.MethodGet, "/v1/deletions", "") == "200 2"
			})
		}
	})
}
