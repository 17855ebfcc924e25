//go:build bench

package bench

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/target"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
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
				writes := timing.Load{Clients: setters(t, kv, clientsPerNode*nodes, keys), Servers: pidsOf(c), ToCompletion: true}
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

// TestOneClusterAgainstFour compares the CPU time of a SET in one cluster of 12 nodes with that in four
// clusters of three, which run at the same time. So both sides share the cores alike.
func TestOneClusterAgainstFour(t *testing.T) {
	const keys, parts = 100_000, 4
	d := duration(2 * time.Second)
	ctx := harness.Within(t, testTimeout)
	large := growCluster(t, ctx, 3*parts)
	var small []*localcluster.Cluster
	for range parts {
		small = append(small, harness.StartCluster(t, ctx, 3, "PARTITION_COUNT=64"))
	}
	run := func(t *testing.T, kind string, counts []int, settersOf func(c *localcluster.Cluster, clients, keys int) []timing.Client) {
		for _, clientsPerNode := range counts {
			one := timing.Load{Servers: pidsOf(large), ToCompletion: true}
			one.Clients = settersOf(large, clientsPerNode*3*parts, keys)
			four := timing.Load{ToCompletion: true}
			for _, c := range small {
				four.Servers = append(four.Servers, pidsOf(c)...)
				four.Clients = append(four.Clients, settersOf(c, clientsPerNode*3, keys/parts)...)
			}
			cost := func(l timing.Load) float64 {
				r := measureFor(t, l, 0, d)
				return r.Per100k(r.ServerCPU)
			}
			measureFor(t, one, 0, d) // to warm up
			measureFor(t, four, 0, d)
			name := fmt.Sprintf("%d %s for each node: CPU time of 100,000 SETs on 12 nodes", clientsPerNode, kind)
			for range rounds(7) {
				compare(t, name, cost(one), "s", "in four clusters of 3", cost(four))
			}
		}
	}
	t.Run("go", func(t *testing.T) {
		run(t, "Go clients", []int{21, 128}, func(c *localcluster.Cluster, clients, keys int) []timing.Client {
			return setters(t, harness.ClientOf(t, c, 0), clients, keys)
		})
	})
	t.Run("redis", func(t *testing.T) {
		// Each request in flight needs a connection, so more clients would open thousands at once.
		run(t, "Redis Cluster clients", []int{21}, func(c *localcluster.Cluster, clients, keys int) []timing.Client {
			return clusterSetters(t, c, clients, keys)
		})
	})
}

// clusterSetters is like setters, for Redis Cluster clients.
func clusterSetters(t *testing.T, c *localcluster.Cluster, clients, keys int) []timing.Client {
	store := harness.OpenTarget(t, target.RESPCluster, c.RedisEndpoints())
	value := make([]byte, 256)
	ctx := context.WithoutCancel(t.Context())
	return timing.Clients(clients, func() error {
		_, err := store.Do(ctx, target.Op{Kind: target.Set, Key: fmt.Sprintf("simple/profile/%08d", rand.N(keys)), Value: value})
		return err
	})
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
