//go:build compat && (amd64 || arm64)

package e2e

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// A node of the release would hand partitions back to a slow node. So the slow one only warns
// until the upgrade is complete.
func TestCompatSlowDiskStepsAsideAfterTheUpgrade(t *testing.T) {
	eachPeerWithout(t, protocol.SlowDisks, func(t *testing.T, r release.Release) {
		old := release.Build(t, r.Commit, "cmd/kvnode")
		ctx := harness.Within(t, 3*time.Minute)
		d := newDelayable(t, ctx, 3, "PARTITION_COUNT=6")
		d.Install(0, old)
		d.start()
		const slow = "node-3"
		counters, cl := startCounting(t, ctx, d.Cluster), harness.ClientOf(t, d.Cluster, 0)
		d.disks[slow].Set(50 * time.Millisecond)
		warns := func() bool { // the status of the old node has no warnings
			health, err := harness.Get(ctx, "http://"+d.Nodes()[2].HTTPAddr+"/health/detailed")
			return err == nil && strings.Contains(string(health), "Writes wait for it until all nodes are upgraded")
		}
		await.True(t, "the warning of "+slow, warns)
		// A stall of the machine can also change roles, but they return to a node that does not step aside.
		await.True(t, slow+" to keep its roles during a second of writes", func() bool {
			before := d.versions()
			for range 4 {
				writeEverywhere(t, ctx, cl)
			}
			return warns() && harness.HasAllRoles(d.status(), slow) && slices.Equal(d.versions(), before)
		})
		counters.finish(ctx)
		must(t, "stop", d.Stop(ctx, 0))
		d.Install(0, kvnode)
		must(t, "start", d.Restart(ctx, 0))
		d.await("the upgrade is complete", func(s *client.Status) bool { return s.Protocol >= protocol.SlowDisks })
		d.awaitAside(slow)
	})
}
