//go:build bench

package bench

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/localcluster"
	"github.com/skshohagmiah/clusterkit/internal/measure/bench"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// TestGrowthCost measures the CPU time of clusters of several sizes, idle and for SETs.
func TestGrowthCost(t *testing.T) {
	const keys = 100_000
	d := duration(2 * time.Second)
	for _, nodes := range []int{3, 12, 24} {
		t.Run(fmt.Sprint(nodes, "_nodes"), func(t *testing.T) {
			ctx := harness.Within(t, testTimeout)
			c := growCluster(t, ctx, nodes)
			for range rounds(3) {
				cores := coresDuring(t, c, func() { pause(t, ctx, d) })
				record(t, fmt.Sprint(nodes, " nodes: idle CPU usage of a node"), 100*cores/float64(nodes), "% of a core")
			}
			kv := harness.ClientOf(t, c, 0)
			for _, clientsPerNode := range []int{21, 128} {
				name := fmt.Sprintf("%d nodes, %d clients for each: ", nodes, clientsPerNode)
				writes := bench.Load{Clients: setters(t, kv, clientsPerNode*nodes, keys), Servers: pidsOf(c), ToCompletion: true}
				measureFor(t, writes, 0, d/4) // to warm up
				for range rounds(3) {
					r := measureFor(t, writes, 0, d)
					record(t, name+"CPU time of 100,000 SETs", r.Per100k(r.ServerCPU), "s")
					record(t, name+"throughput", r.Rate(), "SET/s")
				}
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
