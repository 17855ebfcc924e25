//go:build bench

package bench

import (
	"bytes"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// TestSpaceOfDeletedKeys measures the directory of a node before and after a million values of 50 bytes
// have gone. The cases run in parallel, because the nodes mostly wait.
func TestSpaceOfDeletedKeys(t *testing.T) {
	for _, way := range []string{"deleted", "deleted before a restart", "overwritten", "expired"} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			ctx, c := startBalanced(t, 1, "MIN_IN_SYNC=1")
			node := c.Nodes()[0]
			kv := harness.ClientOf(t, c, 0)
			value := bytes.Repeat([]byte("v"), 50)
			harness.SetOrdered(t, ctx, kv, "k/", million, value, 0)
			storage := storedMiB(node)
			all := allocatedMiB(node.DataDir)

			const mayRemain = 24 // MiB of unused tables, and the memtable
			freed := func() bool { return storedMiB(node) < mayRemain && allocatedMiB(node.DataDir) < all/2 }
			switch way {
			case "overwritten":
				harness.SetOrdered(t, ctx, kv, "k/", million, nil, 0)
				freed = func() bool { return storedMiB(node) < storage }
			case "expired":
				harness.SetOrdered(t, ctx, kv, "k/", million, value, time.Second)
			default:
				_, err := kv.DeleteRange(ctx, client.Range{Prefix: "k/"}, client.DeleteRangeOptions{})
				must(t, "delete", err)
			}
			if way == "deleted before a restart" {
				must(t, "kill", c.Kill9(ctx, 0))
				must(t, "restart", c.Restart(ctx, 0))
			}
			record(t, way+": time until the space is free", seconds(func() { await.Within(t, 4*time.Minute, "free space", await.Check(freed)) }), "s")
			compare(t, way+": the data directory then", allocatedMiB(node.DataDir), "MiB", "full", all)
			compare(t, way+": its storage", storedMiB(node), "MiB", "full", storage)
		})
	}
}
