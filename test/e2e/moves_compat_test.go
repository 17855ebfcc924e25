//go:build compat

package e2e

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// TestCompatPartitionsMoveInBothDirections moves the only replica of each partition to a node of this
// tree as a snapshot, and then to a node of the last release.
func TestCompatPartitionsMoveInBothDirections(t *testing.T) {
	t.Parallel()
	const partitions = 16
	old := lastRelease(t).kvnode
	ctx := harness.Within(t, 5*time.Minute)
	c := harness.Start(t, ctx, localcluster.Options{Binary: old, Nodes: 1, Env: []string{littleLog, fmt.Sprint("PARTITION_COUNT=", partitions)}})
	must(t, "wait", c.WaitEven(ctx))
	cl := harness.ClientOf(t, c, 0)
	bulk := harness.Dataset{Keys: 20_000, ValueBytes: 256}
	bulk.Write(t, ctx, cl, partitions, 0, bulk.Keys)
	keys := harness.Strings{}
	keys.Grow(t, ctx, cl)
	keys.AddLarge(t, ctx, cl, 16<<20)
	collections := harness.Collections{Database: 3}
	collections.Grow(t, ctx, cl)
	// Each start begins a new segment of the log. So the node can delete those with the data.
	must(t, "stop", c.Stop(ctx, 0))
	must(t, "start", c.Restart(ctx, 0))
	must(t, "wait", c.WaitEven(ctx))

	for _, binary := range []string{kvnode, old} {
		added := moveAllToANewNode(t, ctx, c, binary)
		if got := harness.Metric(t, ctx, added, `kvstore_migration_bytes_total{direction="in"}`) / (1 << 20); got < bulk.Mebibytes()/2 {
			t.Errorf("%s has received %.1f of %.1f MiB as snapshots", added.ID, got, bulk.Mebibytes())
		}
		if failures := harness.Metric(t, ctx, added, "kvstore_migration_repeated_chunks_total"); failures > 0 {
			t.Errorf("%s has requested %v chunks again", added.ID, failures)
		}
		keys.Grow(t, ctx, cl)
		collections.Grow(t, ctx, cl)
		bulk.Check(t, ctx, cl)
		keys.Check(t, ctx, cl)
		collections.Check(t, ctx, cl)
	}
}

// moveAllToANewNode adds a node that runs a program, and drains the node that was added before it.
func moveAllToANewNode(t *testing.T, ctx context.Context, c *localcluster.Cluster, binary string) *localcluster.Node {
	t.Helper()
	harness.Ctl(t, ctx, c, "migration", "pause")
	i, err := c.Add()
	must(t, "add a node", err)
	c.Install(i, binary)
	must(t, "start", c.Restart(ctx, i))
	must(t, "wait", c.WaitReady(ctx))
	source := c.Nodes()[i-1]
	harness.Ctl(t, ctx, c, "node", "drain", source.ID)
	harness.Ctl(t, ctx, c, "migration", "resume")
	await.Within(t, 2*time.Minute, source.ID+" to be empty", await.Check(func() bool {
		s, err := c.Status(ctx)
		return err == nil && !slices.ContainsFunc(s.Partitions, func(p client.Partition) bool {
			return slices.ContainsFunc(p.Members, func(m client.Member) bool { return m.Node == source.ID })
		})
	}))
	return c.Nodes()[i]
}
