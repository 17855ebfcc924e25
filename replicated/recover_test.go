package replicated

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
)

// The survivor has left the in-sync set, so it lacks the last update.
func TestSurvivorServesViewsUntilNodesJoin(t *testing.T) {
	short.Skip(t)
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, clusterkit.Config{PartitionCount: 1}, newLedger, Options{})
		c.WaitHealthy()
		update := func(node, tag, wantBefore string) {
			t.Helper()
			if before, err := c.store(node).UpdateOnce(t.Context(), "k", []byte(tag), tag); err != nil || string(before) != wantBefore {
				t.Fatalf("%s follows %q, want %q: %v", tag, before, wantBefore, err)
			}
		}
		update("node-1", "kept", "")
		c.Stop("node-3")
		update("node-1", "lost", "kept")
		c.Kill("node-1")
		c.Kill("node-2")
		if r, err := clusterkit.Recover(c.Dir("node-3")); err != nil || r.Partitions[0].Loss == clusterkit.LossNone {
			t.Fatalf("%+v, %v", r, err)
		}
		for range 2 {
			c.Restart("node-3")
			c.view("k", func(l *ledger) {
				if got := l.Keys["k"].Last; got != "kept" {
					t.Errorf("the survivor has %q", got)
				}
			})
			if _, err := c.store("node-3").Update(t.Context(), "k", []byte("refused")); !errors.Is(err, ErrUnavailable) || !strings.Contains(err.Error(), "only reads") {
				t.Fatalf("an update with one copy: %v", err)
			}
			c.Kill("node-3")
		}
		c.Restart("node-3")
		for _, id := range []string{"node-1", "node-2"} {
			c.Wipe(id)
			c.Restart(id)
		}
		c.WaitHealthy()
		update("node-2", "again", "kept")
	})
}
