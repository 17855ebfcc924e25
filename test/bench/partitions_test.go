//go:build bench

package bench

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// TestManyPartitions measures what changes all partitions of three nodes at once: the first start, the
// failure of a Raft follower, and its return.
func TestManyPartitions(t *testing.T) {
	for range rounds(3) { // each has a new cluster, because a second crash would begin a probation
		for _, count := range []int{16, 4096, 16384} {
			t.Run(fmt.Sprint(count), func(t *testing.T) { measurePartitions(t, count) })
		}
	}
}

func measurePartitions(t *testing.T, count int) {
	ctx := harness.Within(t, testTimeout)
	var c *localcluster.Cluster
	took := seconds(func() {
		c = harness.StartCluster(t, ctx, 3, fmt.Sprint("PARTITION_COUNT=", count))
		must(t, "wait", c.WaitEven(ctx))
	})
	name := fmt.Sprint(count, " partitions: ")
	record(t, name+"first start", took, "s")
	idle := coresDuring(t, c, func() { pause(t, ctx, 2*time.Second) })
	record(t, name+"idle CPU usage of a node", 100*idle/3, "% of a core")
	measureFailover(t, ctx, c, name)
}

func measureFailover(t *testing.T, ctx context.Context, c *localcluster.Cluster, name string) {
	status, err := c.Status(ctx)
	must(t, "status", err)
	leader, err := c.Index(status.Leader)
	must(t, "find the leader", err)
	victim := (leader + 1) % 3
	survivors := slices.Delete(pidsOf(c), victim, victim+1)
	entries := func() float64 { return harness.Metric(t, ctx, c.Nodes()[leader], "clusterkit_raft_applied_index") }
	kv, err := client.New(client.Config{Endpoints: c.Endpoints(), Timeout: time.Minute})
	must(t, "client", err)
	defer kv.Close()
	keys := keysOfPartitions(len(status.Partitions))
	writeAll(t, ctx, kv, keys)

	// A sample takes as long to write with many partitions as with a few.
	var sample []string
	for i := len(keys) - 1; i >= 0; i -= max(1, len(keys)/64) {
		sample = append(sample, keys[i])
	}
	before := entries()
	failover := measureDuring(t, timing.Load{Servers: survivors}, func() {
		must(t, "kill", c.Kill9(ctx, victim))
		writeAll(t, ctx, kv, sample)
	})
	writeAll(t, ctx, kv, keys)
	record(t, name+"write downtime of a failover", failover.Elapsed.Seconds(), "s")
	record(t, name+"CPU time of a survivor meanwhile", failover.ServerCPU/2, "s")
	record(t, name+"Raft entries of a failover", entries()-before, "entries")

	before = entries()
	took := seconds(func() {
		must(t, "restart", c.Restart(ctx, victim))
		must(t, "wait", c.WaitEven(ctx))
	})
	record(t, name+"return of the node and its primaries", took, "s")
	record(t, name+"Raft entries of that return", entries()-before, "entries")
}

// keysOfPartitions returns one key for each partition.
func keysOfPartitions(count int) []string {
	keys := make([]string, count)
	for n, missing := 0, count; missing > 0; n++ {
		key := fmt.Sprint("key-", n)
		if p := topology.PartitionOf(topology.HashCRC16Slots, key, count); keys[p] == "" {
			keys[p] = key
			missing--
		}
	}
	return keys
}

func writeAll(t *testing.T, ctx context.Context, kv *client.Client, keys []string) {
	t.Helper()
	must(t, "write", timing.Each(ctx, 64, len(keys), func(ctx context.Context, _, i int) error {
		_, err := kv.Set(ctx, keys[i], []byte("value"))
		return err
	}))
}
