package e2e

import (
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/test/faults/cable"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// This test demands no time limits, because a busy machine could miss them. The benchmark network has
// those, and package scenarios has the other stories of bad links.
func TestACutBetweenFollowers(t *testing.T) {
	t.Parallel()
	need.Time(t)
	w := harness.StartWired(t, harness.Within(t, 5*time.Minute), make([]string, 3))
	leader, followers := w.Roles()
	must(t, "shape", w.Network.Shape(followers[0].ID, followers[1].ID, cable.Shape{Cut: true}))
	await.NoError(t, "the ready nodes serve", func() error { return w.CheckService(w.Nodes(), 2) })
	w.WantWarning(leader, "the network is cut", followers[0].ID, followers[1].ID)
	for _, n := range w.Nodes() {
		if w.Ask(n, http.MethodGet, "/readyz") == nil {
			await.NoError(t, "MULTI through "+n.ID, func() error { return w.Transact(n, leader) })
			continue
		}
		began := time.Now()
		err := w.Transact(n, leader)
		t.Logf("MULTI through %s, which is out, ends after %v with %v", n.ID, time.Since(began).Round(100*time.Millisecond), err)
		if _, answered := errors.AsType[redis.Error](err); err != nil && !answered {
			t.Error("the transaction has got no answer")
		}
	}
}
