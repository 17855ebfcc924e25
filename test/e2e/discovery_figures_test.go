package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/internal/localcluster"
	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

const million = 1_000_000

// setMillion writes a million keys in batches. ttl returns the TTL of each.
func setMillion(t *testing.T, ctx context.Context, c *client.Client, prefix string, ttl func() time.Duration) {
	const batch = 500
	var all errgroup.Group
	all.SetLimit(8)
	for b := range million / batch {
		all.Go(func() error {
			commands := make([]api.Command, batch)
			for i := range commands {
				commands[i] = api.Command{Op: api.OpSet, Key: fmt.Appendf(nil, "%s{%d}%d", prefix, b, i), Value: []byte("value"), TTL: ttl().Milliseconds()}
			}
			_, err := c.Batch(ctx, commands...)
			return err
		})
	}
	must(t, "set", all.Wait())
}

// cpuOfNodes returns the processor time that all nodes have used.
func cpuOfNodes(t *testing.T, c *localcluster.Cluster) (seconds float64) {
	for _, n := range c.Nodes() {
		p, err := procfs.NewProc(n.PID())
		must(t, "process", err)
		stat, err := p.Stat()
		must(t, "stat", err)
		seconds += stat.CPUTime()
	}
	return seconds
}

// TestExpiryFigures only measures: how late a watch hears of expiries among a million keys.
//
//suite:watch-bench
func TestExpiryFigures(t *testing.T) {
	if !*figures {
		t.Skip("run make watch-bench")
	}
	t.Run("disturbances", func(t *testing.T) {
		ctx := harness.Within(t, 10*time.Minute)
		disturb(t, ctx, func(c *client.Client) {
			setMillion(t, ctx, c, "key/", func() time.Duration { return time.Duration(rand.N(2)) * (time.Hour + rand.N(time.Hour)) })
		}, func(r *registry, name string, change func()) {
			r.register(ctx, name, time.Second, 4*time.Second)
			change()
			r.register(ctx, name+", later", 100*time.Millisecond, time.Second)
			t.Logf("after %s: at most %v late", name, r.await())
		})
	})
	t.Run("wave", func(t *testing.T) {
		ctx := harness.Within(t, 10*time.Minute)
		c := harness.StartCluster(t, ctx, 3)
		cl, wave := harness.ClientOf(t, c, 0), time.Now().Add(30*time.Second)
		setMillion(t, ctx, cl, "wave/", func() time.Duration { return max(time.Until(wave), time.Millisecond) })
		if time.Until(wave) < 4*time.Second {
			t.Fatal("the machine is too slow to write the keys before they expire")
		}
		var deleted atomic.Int64
		listen(t, ctx, cl, "wave/", func(client.Change) { deleted.Add(1) })
		r := newRegistry(t, ctx, cl)
		r.register(ctx, "wave", time.Until(wave), time.Until(wave)+8*time.Second)
		before := foreground(t, ctx, c, func(context.Context) error {
			<-time.After(time.Until(wave))
			return nil
		}).All.Latencies.Summary()
		var late time.Duration
		during := foreground(t, ctx, c, func(context.Context) error {
			late = r.await()
			await.True(t, "the wave is deleted", func() bool { return deleted.Load() == million })
			t.Logf("a million keys that expire at once were reported in %v", time.Since(wave).Round(time.Millisecond))
			return nil
		}).All.Latencies.Summary()
		t.Logf("other keys were at most %v late; requests took p50 %v, p99 %v, and before p50 %v, p99 %v", late, during.P50, during.P99, before.P50, before.P99)
	})
}

// TestWatchFigures only measures: writes without watches and with a thousand in turns, and the
// delay with a thousand watches of one prefix.
//
//suite:watch-bench
func TestWatchFigures(t *testing.T) {
	if !*figures {
		t.Skip("run make watch-bench")
	}
	const watches, rounds, duration = 1000, 7, 2 * time.Second
	ctx := harness.Within(t, 10*time.Minute)
	c := harness.StartCluster(t, ctx, 3)
	cl := harness.ClientOf(t, c, 0)
	write := func() (writes, cpuPerWrite float64) {
		before := cpuOfNodes(t, c)
		writes = float64(setFromOutside(t, cl, 10_000, duration))
		return writes, (cpuOfNodes(t, c) - before) / writes
	}
	var speed, cpu, first []float64
	for range rounds {
		write() // the watches of the last round end
		writes, cpuPerWrite := write()
		stop := listenMany(t, ctx, c, watches, func(i int) string { return fmt.Sprintf("%c/%d/", 'a'+i%26, i) }, func(client.Change) {})
		opened, _ := write()
		first = append(first, opened/writes)
		watched, cpuPerWatched := write()
		stop()
		speed, cpu = append(speed, watched/writes), append(cpu, cpuPerWatched/cpuPerWrite)
	}
	t.Logf("with %d watches of other prefixes: writes/s x %s, CPU time of a write x %s; writes/s just after they were opened x %s", watches, spread(speed), spread(cpu), spread(first))

	var heard sync.WaitGroup
	listenMany(t, ctx, c, watches, func(int) string { return "config/" }, func(client.Change) { heard.Done() })
	var delays []time.Duration
	for range 51 {
		heard.Add(watches)
		began := time.Now()
		_, err := cl.Set(ctx, "config/key", []byte("value"))
		must(t, "set", err)
		heard.Wait()
		delays = append(delays, time.Since(began))
	}
	slices.Sort(delays)
	t.Logf("the last of %d watches of one prefix hears of a write after %v (%v to %v)", watches, delays[len(delays)/2], delays[0], delays[len(delays)-1])
}
