//go:build compat

package e2e

import (
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// That release sends and expects one chunk in each response, and this tree a stream of them.
func TestCompatSnapshotsAreCopiedInBothDirections(t *testing.T) {
	t.Parallel()
	const blobs = 40 // three chunks
	old := release.Build(t, release.Protocol2, "cmd/kvnode")
	for name, oldNode := range map[string]int{"from the release": 0, "to the release": 1} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx := harness.Within(t, time.Minute)
			c := harness.NewCluster(t, 2, twoCopiesBySnapshot...)
			c.Install(oldNode, old)
			if oldNode == 1 { // a cluster keeps the protocol of the release only while that has a node in it
				c.Install(0, old)
				for i := range 2 {
					must(t, "start", c.Restart(ctx, i))
					must(t, "wait", c.WaitReady(ctx))
				}
				must(t, "wait", c.WaitInSync(ctx))
				must(t, "stop", c.Stop(ctx, 1))
				must(t, "stop", c.Stop(ctx, 0))
				c.Install(0, kvnode)
			}
			fillFirstNode(t, ctx, c, blobs)
			must(t, "start", c.Restart(ctx, 1))
			must(t, "wait", c.WaitInSync(ctx))
			target := c.Nodes()[1]
			if got := harness.Metric(t, ctx, target, `kvstore_migration_bytes_total{direction="in"}`); got < blobs*blobBytes {
				t.Errorf("the snapshot had %v bytes, want at least %d", got, blobs*blobBytes)
			}
			if got := harness.Metric(t, ctx, target, "kvstore_migration_repeated_chunks_total"); got != 0 {
				t.Errorf("%v chunks were requested again", got)
			}
		})
	}
}
