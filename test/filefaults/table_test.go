package filefaults

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/faults/driver"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/gobuild"
	"github.com/skshohagmiah/clusterkit/test/kit/mutation"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// smallFiles lets a node fill, compact and remove its files after a few hundred writes.
var smallFiles = []mutation.Edit{
	{File: "engine/wal/log.go", Old: "defaultSegmentBytes = 16 << 20", New: "defaultSegmentBytes = 1 << 20"},
	{File: "engine/partition/config.go", Old: "MaxBatchBytes: 1 << 20, MaxInflightBytes: 8 << 20", New: "MaxBatchBytes: 64 << 10, MaxInflightBytes: 128 << 10"},
	{File: "engine/partition/config.go", Old: "TailBytes:     1 << 20", New: "TailBytes: 1"},
	{File: "engine/commitlog.go", Old: "maxAppend = 4 << 20", New: "maxAppend = 64 << 10"},
	{File: "kvstore/internal/storage/valuelog/valuelog.go", Old: "defaultFileBytes = 128 << 20", New: "defaultFileBytes = 128 << 10"},
	{File: "kvstore/internal/storage/store.go", Old: "= 16 << 20", New: "= 1 << 20"},
	{File: "kvstore/internal/storage/store.go", Old: "= 8 << 20", New: "= 1 << 20"},
	{File: "kvstore/internal/storage/badger.go", Old: "inlineLimit = 1 << 20", New: "inlineLimit = 64 << 10"},
	{File: "kvstore/internal/storage/badger.go", Old: "numLevelZeroTables = 8", New: "numLevelZeroTables = 2"},
	{File: "kvstore/internal/storage/badger.go", Old: " 2 << 20", New: " 128 << 10"},
	{File: "kvstore/internal/storage/badger.go", Old: "baseLevelBytes = 128 << 20", New: "baseLevelBytes = 4 << 20"},
	{File: "internal/memory/budget.go", Old: "return b.Caches() - b.WriteCache()", New: "return 1 << 10"},
	{File: "clusterkit/internal/raftnode/store.go", Old: "c.SnapshotThreshold = snapshotThreshold", New: "c.SnapshotThreshold, c.SnapshotInterval = 4, 100*time.Millisecond"},
	{File: "clusterkit/internal/raftnode/store.go", Old: "c.TrailingLogs = trailingLogs", New: "c.TrailingLogs = 2"},
}

// smallKeyBytes is the length of keys that fill a memtable of smallFiles.
const smallKeyBytes = 150

// TestFailedTable keeps the primary from creating one table of a compaction. Requests may
// fail for a while, but no answer and no backup may lack an acknowledged key.
func TestFailedTable(t *testing.T) {
	t.Parallel()
	need.FullSpeed(t)
	binary := gobuild.Program(t, "cmd/kvnode", smallFiles...)
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			t.Parallel()
			ctx := harness.Within(t, 5*time.Minute)
			c := harness.NewCluster(t, nodes, "PARTITION_COUNT=1")
			for i := range c.Nodes() {
				c.Install(i, binary)
				must(t, "start", c.Restart(ctx, i))
			}
			lead := func(ctx context.Context) error { return leadFirstPartition(ctx, c, c.Nodes()[0].ID) }
			await.True(t, "the first node is the primary", func() bool { return lead(ctx) == nil })
			cl := harness.ClientOf(t, c, 0)
			f, err := driver.InjectFailedTable(ctx, c, 0, cl, smallKeyBytes)
			must(t, "fail a table", err)

			dir := t.TempDir()
			must(t, "back up", f.Supervise(ctx, func(context.Context) error {
				_, err := harness.Kvctl{Endpoints: c.Endpoints()}.Try(t, ctx, "backup", dir)
				return err
			}))
			restored := harness.StartCluster(t, ctx, 1, "PARTITION_COUNT=1")
			harness.Ctl(t, ctx, restored, "restore", dir)
			wantIncrements(t, ctx, harness.ClientOf(t, restored, 0), f.Counters)

			must(t, "read back", f.ReadBack(ctx))
			must(t, "return to the node's own copy", f.Supervise(ctx, lead))
			wantIncrements(t, ctx, cl, f.Counters)
			harness.Ctl(t, ctx, c, "partition", "verify", "--all")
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
			if strconv.FormatInt(r.Number-1, 10) != driver.FailedTableCount {
				t.Fatalf("%s was %s, and an increment gives %d", keys[i], driver.FailedTableCount, r.Number)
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
