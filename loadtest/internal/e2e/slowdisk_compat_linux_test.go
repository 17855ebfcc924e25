//go:build compat && (amd64 || arm64)

package e2e

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/protocol"
	"github.com/skshohagmiah/clusterkit/internal/release"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// A node of the release would hand partitions back to a slow node. So the slow one only warns
// until the upgrade is complete.
func TestCompatSlowDiskStepsAsideAfterTheUpgrade(t *testing.T) {
	eachRelease(t, protocol.Oldest, func(t *testing.T, r release.Release) {
		old := release.Build(t, r.Commit, "cmd/kvnode")
		ctx := within(t, 3*time.Minute)
		d := newDelayable(t, ctx, 3, "PARTITION_COUNT=6")
		d.Install(0, old)
		d.start()
		const slow = "node-3"
		before, counters := d.versions(), startCounting(t, ctx, d.Cluster)
		d.disks[slow].Set(30 * time.Millisecond)
		until(t, ctx, slow+" warns", func() bool {
			health, err := get(ctx, "http://"+d.Nodes()[2].HTTPAddr+"/health/detailed")
			return err == nil && strings.Contains(string(health), "Writes wait for it until all nodes are upgraded")
		})
		writeEverywhere(t, ctx, clientOf(t, d.Cluster, 0))
		if now := d.versions(); !slices.Equal(now, before) {
			t.Errorf("the versions of the partitions went from %v to %v", before, now)
		}
		counters.finish(ctx)
		must(t, "stop", d.Stop(ctx, 0))
		d.Install(0, kvnode)
		must(t, "start", d.Restart(ctx, 0))
		d.await("the upgrade is complete", func(s *client.Status) bool { return s.Protocol >= protocol.SlowDisks })
		d.awaitAside(slow)
	})
}
