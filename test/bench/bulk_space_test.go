//go:build bench

package bench

import (
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

const (
	// freedGoal is the share of the moved data's space that should be free after freedWithin.
	freedGoal   = 0.9
	freedWithin = 2 * time.Minute
)

// TestFreedSpace adds a fourth node to three, once.
func TestFreedSpace(t *testing.T) {
	c := startFilled(t, localcluster.Options{Nodes: 3}, datasetOfBytes(1e9, 256))
	old := c.Nodes()
	c.throttle(0)
	added := c.addPaused()
	before := storedMiB(old...)
	c.rebalance(added)
	moved := c.movedShare(added) * before
	took := seconds(func() { c.awaitShrink(old, before-freedGoal*moved, freedWithin) })
	after := storedMiB(old...)
	t.Logf("the old nodes went from %.0f to %.0f MiB, and %.0f MiB have moved", before, after, moved)
	record(t, "freed share of the moved data's space (the test ends at 90 %)", 100*(before-after)/moved, "%")
	record(t, "time from the last move to that share", took, "s")
}

// movedShare returns the share of all replicas that a fourth node has taken from three.
func (c *cluster) movedShare(added *localcluster.Node) float64 {
	return float64(c.replicasOn(added)) / float64(*partitions) / 3
}

// awaitShrink waits until the data of some nodes take at most goalMiB, or until the timeout.
func (c *cluster) awaitShrink(nodes []*localcluster.Node, goalMiB float64, timeout time.Duration) {
	c.t.Helper()
	deadline := time.Now().Add(timeout)
	for storedMiB(nodes...) > goalMiB && time.Now().Before(deadline) {
		must(c.t, "wait", sleep.For(c.ctx, time.Second))
	}
}
