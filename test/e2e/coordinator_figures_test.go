package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
	"github.com/skshohagmiah/clusterkit/internal/localcluster"
	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

const (
	probedAccounts = 32
	tellers        = 8
	// A probe writes its key every probeEvery, and gives an attempt up after probeWithin,
	// because a stopped node never answers. So the figures can be too high by both.
	probeEvery  = 20 * time.Millisecond
	probeWithin = 200 * time.Millisecond
	// coordinatorGone is how long the fault lasts at least.
	coordinatorGone = 6 * time.Second
)

// TestCoordinatorGap kills or stops a node while it coordinates transfers between a few
// accounts. It measures the longest time in which an account accepts no write. The keys
// of the node wait for a new primary. The others wait only if a transaction has locked them.
//
//suite:failover-bench
func TestCoordinatorGap(t *testing.T) {
	if !*figures {
		t.Skip("this test only measures: use make failover-bench")
	}
	for _, signal := range []string{"SIGKILL", "SIGSTOP"} {
		t.Run(signal, func(t *testing.T) {
			ctx := harness.Within(t, time.Minute+time.Duration(*kills)*time.Minute)
			c := harness.StartCluster(t, ctx, 3)
			var own, others []time.Duration
			for range *kills {
				a, b := loseCoordinator(t, ctx, c, signal == "SIGKILL")
				own, others = append(own, a), append(others, b)
			}
			t.Logf("%s, %d times: all keys of the node were usable after %s", signal, *kills, quantiles(own))
			t.Logf("%s, %d times: all other keys were usable after %s", signal, *kills, quantiles(others))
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
	cl := harness.ClientOf(t, c, (i+1)%len(c.Nodes()))

	var wg sync.WaitGroup
	defer wg.Wait()
	running, stop := context.WithCancel(ctx)
	defer stop()
	probes := make([]*keyProbe, probedAccounts)
	for n := range probes {
		probes[n] = &keyProbe{key: fmt.Sprintf("account/%d/balance", n)}
		wg.Go(func() { probes[n].run(running, cl) })
	}
	for range tellers {
		wg.Go(func() { transferBetween(running, cl, probes) })
	}
	fault := pause(t, ctx, time.Second)
	if kill {
		must(t, "kill", c.Kill9(ctx, i))
	} else {
		must(t, "stop", c.Pause(i))
	}
	end := pause(t, ctx, coordinatorGone)
	for _, p := range probes {
		var gap time.Duration
		await.True(t, p.key+" is usable", func() (usable bool) {
			gap, usable = p.longestGap(fault, end)
			return usable
		})
		if status.Partitions[topology.PartitionOf(topology.HashCRC16Slots, p.key, len(status.Partitions))].Primary == victim {
			own = max(own, gap)
		} else {
			others = max(others, gap)
		}
	}
	t.Logf("%s, led the control plane %t: its keys %v, other keys %v", victim, status.Leader == victim, own.Round(time.Millisecond), others.Round(time.Millisecond))
	if kill {
		must(t, "restart", c.Restart(ctx, i))
	} else {
		must(t, "continue", c.Continue(i))
	}
	must(t, "wait", c.WaitInSync(ctx))
	mustTotalZero(t, ctx, cl, probes)
	return own, others
}

// transferBetween moves amounts between the keys of the probes until ctx ends.
func transferBetween(ctx context.Context, cl *client.Client, probes []*keyProbe) {
	for ctx.Err() == nil {
		pair := rand.Perm(len(probes))
		_, _ = cl.Batch(ctx, // the total holds whatever the outcome is
			api.Command{Op: api.OpIncrement, Key: []byte(probes[pair[0]].key), Delta: -1},
			api.Command{Op: api.OpIncrement, Key: []byte(probes[pair[1]].key), Delta: 1})
	}
}

// mustTotalZero checks that there were transfers, and that they have kept the total.
func mustTotalZero(t *testing.T, ctx context.Context, cl *client.Client, probes []*keyProbe) {
	t.Helper()
	var gets []api.Command
	for _, p := range probes {
		gets = append(gets, api.Command{Op: api.OpGet, Key: []byte(p.key)})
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

// keyProbe records when writes to a key succeed. They do not change its number.
type keyProbe struct {
	key string

	mu   sync.Mutex
	acks []time.Time
}

func (p *keyProbe) run(ctx context.Context, cl *client.Client) {
	for {
		if sleep.For(ctx, probeEvery) != nil {
			return
		}
		attempt, cancel := context.WithTimeout(ctx, probeWithin)
		if _, err := cl.Increment(attempt, p.key, 0); err == nil {
			p.mu.Lock()
			p.acks = append(p.acks, time.Now())
			p.mu.Unlock()
		}
		cancel()
	}
}

// longestGap returns the longest time without a successful write that begins between from
// and to. It returns false until a write has succeeded after to.
func (p *keyProbe) longestGap(from, to time.Time) (gap time.Duration, ended bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	first, _ := slices.BinarySearchFunc(p.acks, from, time.Time.Compare)
	for _, ack := range p.acks[first:] {
		if gap, from = max(gap, ack.Sub(from)), ack; ack.After(to) {
			return gap, true
		}
	}
	return gap, false
}
