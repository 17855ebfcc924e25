//go:build bench

package bench

import (
	"context"
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

var diskDelay = flag.Duration("disk-delay", 100*time.Millisecond, "the delay of a slow disk")

// startSlowDisks starts three nodes whose disks can be delayed.
func startSlowDisks(t *testing.T, ctx context.Context) *localcluster.Cluster {
	t.Helper()
	c := harness.Start(t, ctx, localcluster.Options{DelayableDisks: true})
	must(t, "wait", c.WaitBalanced(ctx))
	return c
}

// nodeWithRole returns the number of the Raft leader if role is "leader", and otherwise that of a follower.
func nodeWithRole(t *testing.T, ctx context.Context, c *localcluster.Cluster, role string) int {
	t.Helper()
	leader, err := c.Leader(ctx)
	must(t, "leader", err)
	if role == "leader" {
		return leader
	}
	return (leader + 1) % len(c.Nodes())
}

// TestSlowDisk compares the throughput of writes before one disk is delayed with that ten seconds later.
func TestSlowDisk(t *testing.T) {
	for _, role := range []string{"follower", "leader"} {
		for _, clients := range []int{1, 64} {
			t.Run(fmt.Sprintf("%s/%d", role, clients), func(t *testing.T) { measureSlowDisk(t, role, clients) })
		}
	}
}

func measureSlowDisk(t *testing.T, role string, clients int) {
	const (
		window = 3 * time.Second
		// recovered is the share of the earlier throughput that the cluster must reach again.
		recovered = 0.8
	)
	ctx := harness.Within(t, testTimeout)
	c := startSlowDisks(t, ctx)
	slow := c.Nodes()[nodeWithRole(t, ctx, c, role)]
	writes := timing.Load{Clients: setters(t, harness.ClientOf(t, c, 0), clients, 1000*clients), Timeline: new(timing.Timeline)}
	var fault time.Time
	result, err := writes.During(ctx, func() {
		fault = pause(t, ctx, time.Second+window)
		slow.Delayer.Set(*diskDelay)
		pause(t, ctx, reactionTime+window)
	})
	must(t, "load", err)

	// rate returns the throughput in a period that begins at an offset from the fault.
	rate := func(offset, length time.Duration) float64 {
		return float64(len(writes.Timeline.Successes(fault.Add(offset), fault.Add(offset+length)))) / length.Seconds()
	}
	before := rate(-window, window)
	after := rate(reactionTime, window)
	recovery := time.Second
	for recovery < reactionTime && rate(recovery, time.Second) < recovered*before {
		recovery += time.Second
	}
	name := fmt.Sprintf("slow disk of a %s, %d clients: ", role, clients)
	compare(t, name+"throughput after 10 s", after, "SET/s", "before", before)
	record(t, name+"time until it is at 80 %", recovery.Seconds(), "s")
	record(t, name+"failed writes", float64(result.Failed), "")
	if after < recovered*before {
		t.Error("the cluster has less than 80 % of its throughput")
	}
}
