//go:build bench

package bench

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

const (
	probedAccounts = 32
	tellers        = 8
	// A probe writes its key every probeEvery, and gives an attempt up after probeWithin,
	// because a stopped node never answers. So the results can be too high by both.
	probeEvery  = 20 * time.Millisecond
	probeWithin = 200 * time.Millisecond
	// coordinatorGone is how long the fault lasts at least.
	coordinatorGone = 6 * time.Second
)

func account(n int) string { return fmt.Sprintf("account/%d/balance", n) }

// TestCoordinatorGap kills or stops a node while it coordinates transfers between a few
// accounts. It measures the longest time in which an account accepts no write. The keys
// of the node wait for a new primary. The others wait only if a transaction has locked them.
func TestCoordinatorGap(t *testing.T) {
	for _, signal := range []string{"SIGKILL", "SIGSTOP"} {
		t.Run(signal, func(t *testing.T) {
			for range rounds(6) {
				// Each round has its own cluster, because a node that fails again would be degraded.
				t.Run("cluster", func(t *testing.T) {
					ctx, c := startBalanced(t, 3)
					own, others := loseCoordinator(t, ctx, c, signal == "SIGKILL")
					record(t, "keys of the coordinator are unusable after "+signal, own.Seconds(), "s")
					record(t, "other keys are locked after "+signal, others.Seconds(), "s")
				})
			}
		})
	}
}

// loseCoordinator injects one fault and ends it. It returns the longest gap among the keys
// of the node, and among the other keys.
func loseCoordinator(t *testing.T, ctx context.Context, c *localcluster.Cluster, kill bool) (own, others time.Duration) {
	t.Helper()
	harness.WaitBalanced(t, ctx, c)
	status, err := c.Status(ctx)
	must(t, "status", err)
	// The primary of the highest partition coordinates each transfer that involves it.
	victim := status.Partitions[len(status.Partitions)-1].Primary
	i, err := c.Index(victim)
	must(t, "find the node", err)
	kv := harness.ClientOf(t, c, (i+1)%len(c.Nodes()))

	running, cancel := context.WithCancel(ctx)
	runs := []*timing.Run{transfers(running, kv).Start(running)}
	timelines := make([]*timing.Timeline, probedAccounts)
	for n := range timelines {
		l := probe(running, kv, account(n))
		timelines[n] = l.Timeline
		runs = append(runs, l.Start(running))
	}
	defer func() {
		cancel()
		for _, run := range runs {
			_, _ = run.Stop() // requests fail during the fault, and the total holds whatever their outcome is
		}
	}()

	fault := pause(t, ctx, time.Second)
	if kill {
		must(t, "kill", c.Kill9(ctx, i))
	} else {
		must(t, "stop", c.Pause(i))
	}
	end := pause(t, ctx, coordinatorGone)
	for n, timeline := range timelines {
		await.True(t, account(n)+" is usable", func() bool { return len(timeline.Successes(end, time.Now())) > 0 })
		gap := timeline.LongestGap(fault, timeline.Successes(end, time.Now())[0])
		if status.Partitions[topology.PartitionOf(topology.HashCRC16Slots, account(n), len(status.Partitions))].Primary == victim {
			own = max(own, gap)
		} else {
			others = max(others, gap)
		}
	}
	if kill {
		must(t, "restart", c.Restart(ctx, i))
	} else {
		must(t, "continue", c.Continue(i))
	}
	must(t, "wait", c.WaitInSync(ctx))
	mustTotalZero(t, ctx, kv)
	return own, others
}

// transfers returns a load that moves amounts between the accounts.
func transfers(ctx context.Context, kv *client.Client) timing.Load {
	return timing.Load{Clients: timing.Clients(tellers, func() error {
		pair := rand.Perm(probedAccounts)
		_, err := kv.Batch(ctx,
			api.Command{Op: api.OpIncrement, Key: []byte(account(pair[0])), Delta: -1},
			api.Command{Op: api.OpIncrement, Key: []byte(account(pair[1])), Delta: 1})
		return err
	})}
}

// probe returns a load that records when writes to a key succeed. They do not change its number.
func probe(ctx context.Context, kv *client.Client, key string) timing.Load {
	return timing.Load{Timeline: new(timing.Timeline), Clients: timing.Clients(1, func() error {
		if err := sleep.For(ctx, probeEvery); err != nil {
			return err
		}
		attempt, cancel := context.WithTimeout(ctx, probeWithin)
		defer cancel()
		_, err := kv.Increment(attempt, key, 0)
		return err
	})}
}

// mustTotalZero checks that there were transfers, and that they have kept the total.
func mustTotalZero(t *testing.T, ctx context.Context, cl *client.Client) {
	t.Helper()
	var gets []api.Command
	for n := range probedAccounts {
		gets = append(gets, api.Command{Op: api.OpGet, Key: []byte(account(n))})
	}
	results, err := cl.Batch(ctx, gets...)
	must(t, "read all accounts", err)
	total, moved := 0, false
	for _, r := range results {
		balance, err := strconv.Atoi(string(r.Value))
		must(t, "read a balance", err)
		total, moved = total+balance, moved || balance != 0
	}
	if total != 0 || !moved {
		t.Fatalf("the total is %d, and a transfer has succeeded: %t", total, moved)
	}
}
