package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/internal/localcluster"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

const (
	growthRounds = 3
	growthTurn   = 2 * time.Second
	growthKeys   = 100_000
)

// TestGrowthFigures only measures: the CPU time of clusters of several sizes, idle and for SETs.
func TestGrowthFigures(t *testing.T) {
	if !*figures {
		t.Skip("this test only measures: use -figures")
	}
	for _, nodes := range []int{3, 12, 24} {
		t.Run(fmt.Sprint(nodes, "_nodes"), func(t *testing.T) {
			ctx := harness.Within(t, 3*time.Minute)
			c := growCluster(t, ctx, nodes)
			t.Logf("idle: %s %% of a core for each node", spread(idleCost(t, c)))
			cl := harness.ClientOf(t, c, 0)
			for _, callers := range []int{21 * nodes, 128 * nodes} {
				setFor(t, ctx, cl, callers, growthTurn/4) // to warm up
				var costs, rates []float64
				for range growthRounds {
					before, began := cpuSeconds(t, c), time.Now()
					sets := setFor(t, ctx, cl, callers, growthTurn)
					costs = append(costs, (cpuSeconds(t, c)-before)*100_000/sets)
					rates = append(rates, sets/time.Since(began).Seconds()/1000)
				}
				t.Logf("%4d callers: %s CPU s for 100,000 SETs, at %s thousand a second", callers, spread(costs), spread(rates))
			}
		})
	}
}

// growCluster returns a balanced cluster with 256 partitions. Its nodes join one by one, and moves
// wait for the last. Otherwise the start would overload a machine that all of them share.
func growCluster(t *testing.T, ctx context.Context, nodes int) *localcluster.Cluster {
	t.Helper()
	c := harness.StartCluster(t, ctx, 3, "PARTITION_COUNT=256")
	harness.Ctl(t, ctx, c, "migration", "pause")
	for len(c.Nodes()) < nodes {
		harness.Join(t, ctx, c)
	}
	harness.Ctl(t, ctx, c, "migration", "resume")
	harness.WaitBalanced(t, ctx, c)
	return c
}

// idleCost returns, for each round, the percentage of a core that an average node uses.
func idleCost(t *testing.T, c *localcluster.Cluster) (percent []float64) {
	t.Helper()
	for range growthRounds {
		before := cpuSeconds(t, c)
		<-time.After(growthTurn)
		perNode := (cpuSeconds(t, c) - before) / float64(len(c.Nodes()))
		percent = append(percent, 100*perNode/growthTurn.Seconds())
	}
	return percent
}

// setFor lets callers write values of 256 bytes to random keys, and returns the number of writes.
func setFor(t *testing.T, ctx context.Context, cl *client.Client, callers int, d time.Duration) float64 {
	t.Helper()
	var written atomic.Int64
	var all errgroup.Group
	value, end := make([]byte, 256), time.Now().Add(d)
	for range callers {
		all.Go(func() error {
			for time.Now().Before(end) {
				if _, err := cl.Set(ctx, fmt.Sprint("key ", rand.N(growthKeys)), value); err != nil {
					return err
				}
				written.Add(1)
			}
			return nil
		})
	}
	must(t, "set", all.Wait())
	return float64(written.Load())
}

// cpuSeconds returns the CPU time that all nodes have used since their start.
func cpuSeconds(t *testing.T, c *localcluster.Cluster) (sum float64) {
	t.Helper()
	for _, n := range c.Nodes() {
		p, err := procfs.NewProc(n.PID())
		must(t, "process of "+n.ID, err)
		stat, err := p.Stat()
		must(t, "CPU time of "+n.ID, err)
		sum += stat.CPUTime()
	}
	return sum
}
