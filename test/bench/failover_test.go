//go:build bench

package bench

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// aside is the pause before and after a disturbance.
const aside = 300 * time.Millisecond

// steadyWrites returns an open loop that writes one key.
func steadyWrites(ctx context.Context, kv *client.Client, key string, rate float64, inFlight int) timing.Load {
	var written atomic.Int64
	write := func() error {
		_, err := kv.Set(ctx, key, fmt.Append(nil, written.Add(1)))
		return err
	}
	return timing.Load{Clients: timing.Clients(inFlight, write), Rate: rate, Timeline: new(timing.Timeline)}
}

// TestFailoverGap kills each node in turn while a key of that node is written every
// millisecond. It measures how long no write succeeds, with the companion process
// and without it.
func TestFailoverGap(t *testing.T) {
	for _, setting := range []string{"COMPANION=true", "COMPANION=false"} {
		t.Run(setting, func(t *testing.T) {
			name := "write downtime, " + setting
			var gaps []float64
			// Each cluster loses each node once. A node that crashes again would be degraded, and get no roles back.
			killEachNode := func(t *testing.T) {
				ctx, c := startBalanced(t, 3, setting)
				for _, i := range rand.Perm(len(c.Nodes())) {
					gap, role := killUnderWrites(t, ctx, c, i)
					record(t, name, gap.Seconds(), "s")
					results.Add(name+", of a Raft "+role, gap.Seconds(), "s")
					gaps = append(gaps, gap.Seconds())
				}
			}
			for len(gaps) < rounds(20) {
				if !t.Run("cluster", killEachNode) {
					return
				}
			}
			record(t, name+", p99", timing.Quantile(gaps, 0.99), "s")
		})
	}
}

// killUnderWrites kills node i while one of its keys is written every millisecond,
// and restarts it. It returns the longest time without a successful write, and
// the node's role in Raft.
func killUnderWrites(t *testing.T, ctx context.Context, c *localcluster.Cluster, i int) (gap time.Duration, role string) {
	t.Helper()
	victim := c.Nodes()[i].ID
	must(t, "wait", c.WaitInSync(ctx))
	// After a restart, a node gets its partitions back a little later.
	var key string
	await.True(t, victim+" is the primary of a partition", func() bool {
		status, err := c.Status(ctx)
		must(t, "status", err)
		key = keyOn(status, victim)
		role = "follower"
		if status.Leader == victim {
			role = "leader"
		}
		return key != ""
	})
	writes := steadyWrites(ctx, harness.ClientOf(t, c, rand.IntN(len(c.Nodes()))), key, 1000, 32)
	_, err := writes.During(ctx, func() { // a write in flight to the killed node may fail
		before := pause(t, ctx, aside)
		must(t, "kill", c.Kill9(ctx, i))
		must(t, "wait", c.WaitReady(ctx))
		gap = writes.Timeline.LongestGap(before, pause(t, ctx, aside))
	})
	must(t, "load", err)
	must(t, "restart", c.Restart(ctx, i))
	return gap, role
}

// keyOn returns a key whose primary is the node, or "" if the node leads nothing.
func keyOn(status *client.Status, node string) string {
	for n := range 1000 {
		key := fmt.Sprint("key-", n)
		if p := topology.PartitionOf(topology.HashCRC16Slots, key, len(status.Partitions)); status.Partitions[p].Primary == node {
			return key
		}
	}
	return ""
}
