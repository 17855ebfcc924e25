package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/localcluster"
	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// TestFailoverGap kills random nodes while a key of that node is written every
// millisecond. It measures how long no write succeeds, with the companion process
// and without it.
//
//suite:failover-bench
func TestFailoverGap(t *testing.T) {
	if !*figures {
		t.Skip("this test only measures: use make failover-bench")
	}
	for _, setting := range []string{"COMPANION=true", "COMPANION=false"} {
		t.Run(setting, func(t *testing.T) {
			ctx := harness.Within(t, time.Minute+time.Duration(*kills)*time.Minute)
			c := harness.StartCluster(t, ctx, 3, setting)
			var all []time.Duration
			gaps := make(map[bool][]time.Duration)
			for range *kills {
				gap, led := killUnderWrites(t, ctx, c, rand.IntN(len(c.Nodes())))
				gaps[led], all = append(gaps[led], gap), append(all, gap)
			}
			for led, some := range gaps {
				t.Logf("%s, %d kills, led the control plane %t: %s", setting, len(some), led, quantiles(some))
			}
			t.Logf("%s, %d kills: no write succeeded for %s", setting, len(all), quantiles(all))
		})
	}
}

// killUnderWrites kills node i while one of its keys is written every millisecond,
// and restarts it. It returns the longest time without a successful write, and
// whether the node led the control plane.
func killUnderWrites(t *testing.T, ctx context.Context, c *localcluster.Cluster, i int) (gap time.Duration, led bool) {
	t.Helper()
	victim, key := c.Nodes()[i].ID, ""
	must(t, "wait", c.WaitInSync(ctx))
	// After a restart, a node gets its partitions back a little later.
	await.True(t, victim+" is the primary of a partition", func() bool {
		status, err := c.Status(ctx)
		must(t, "status", err)
		key, led = keyOn(status, victim), status.Leader == victim
		return key != ""
	})
	writing, stop := context.WithCancel(ctx)
	writes := steady{every: time.Millisecond, atMost: 32}
	var wg sync.WaitGroup
	cl := harness.ClientOf(t, c, rand.IntN(len(c.Nodes())))
	wg.Go(func() { writes.run(writing, cl, key) })
	defer wg.Wait()
	defer stop()
	before := pause(t, ctx, aside)
	must(t, "kill", c.Kill9(ctx, i))
	must(t, "wait", c.WaitReady(ctx))
	gap = writes.gap(before, pause(t, ctx, aside))
	t.Logf("%s was killed, led the control plane %t: no write succeeded for %v", victim, led, gap.Round(time.Millisecond))
	must(t, "restart", c.Restart(ctx, i))
	return gap, led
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
