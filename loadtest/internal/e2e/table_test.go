package e2e

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/failedtable"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/localcluster"
)

// TestFailedTable keeps the primary from creating one table of a compaction. Requests may
// fail for a while, but no answer and no backup may lack an acknowledged key.
func TestFailedTable(t *testing.T) {
	t.Parallel()
	short.Heavy(t)
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			t.Parallel()
			ctx := within(t, 5*time.Minute)
			c := startCluster(t, ctx, nodes, "PARTITION_COUNT=1")
			lead := func(ctx context.Context) error { return leadFirstPartition(ctx, c, c.Nodes()[0].ID) }
			until(t, ctx, "the first node is the primary", func() bool { return lead(ctx) == nil })
			cl := clientOf(t, c, 0)
			f, err := failedtable.Inject(ctx, c, 0, cl)
			must(t, "fail a table", err)

			b, dir := backups{t, ctx, nil}, t.TempDir()
			must(t, "back up", f.Supervise(ctx, func(context.Context) error {
				_, err := b.kvctl(c, []string{"backup", dir})
				return err
			}))
			restored := startCluster(t, ctx, 1, "PARTITION_COUNT=1")
			b.run(restored, "restore", dir)
			wantIncrements(t, ctx, clientOf(t, restored, 0), f.Counters)

			must(t, "read back", f.ReadBack(ctx))
			must(t, "return to the node's own copy", f.Supervise(ctx, lead))
			wantIncrements(t, ctx, cl, f.Counters)
			ctl(t, ctx, c, "partition", "verify", "--all")
			t.Logf("%s failed, and the node ended %d times", f.Table, f.Ends)
		})
	}
}

// wantIncrements increments the counters of a failed table, which must go on from their count.
func wantIncrements(t *testing.T, ctx context.Context, cl *client.Client, counters []string) {
	t.Helper()
	for keys := range slices.Chunk(counters, 500) {
		var batch []api.Command
		for _, key := range keys {
			batch = append(batch, api.Command{Op: api.OpIncrement, Key: []byte(key), Delta: 1})
		}
		results, err := cl.Batch(ctx, batch...)
		must(t, "increment", err)
		for i, r := range results {
			if strconv.FormatInt(r.Number-1, 10) != failedtable.Count {
				t.Fatalf("%s was %s, and an increment gives %d", keys[i], failedtable.Count, r.Number)
			}
		}
	}
}

// leadFirstPartition returns nil if all copies are in sync and the node is the primary of
// partition 0. If another node is, it asks for a hand-over and returns an error.
func leadFirstPartition(ctx context.Context, c *localcluster.Cluster, node string) error {
	if err := c.WaitInSync(ctx); err != nil {
		return err
	}
	s, err := c.Status(ctx)
	if err != nil || s.Partitions[0].Primary == node {
		return err
	}
	out, _ := exec.CommandContext(ctx, kvctl, "partition", "move", "partition-0", "--primary", node, "--endpoints", strings.Join(c.Endpoints(), ",")).CombinedOutput()
	return fmt.Errorf("%s is the primary; kvctl partition move: %s", s.Partitions[0].Primary, out)
}
