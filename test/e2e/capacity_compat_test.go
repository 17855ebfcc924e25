//go:build compat

package e2e

import (
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// TestCompatCapacityOfAReleaseIsUnknown asks a node of today about a node of a release.
func TestCompatCapacityOfAReleaseIsUnknown(t *testing.T) {
	eachPeerWithout(t, 2, func(t *testing.T, r release.Release) {
		c := harness.NewCluster(t, 2, "PARTITION_COUNT=4", "REPLICATION_FACTOR=2")
		c.Install(0, release.Build(t, r.Commit, "cmd/kvnode"))
		ctx := harness.Within(t, 2*time.Minute)
		must(t, "start", c.Restart(ctx, 0))
		must(t, "start", c.Restart(ctx, 1))
		must(t, "wait", c.WaitInSync(ctx))
		harness.WaitBalanced(t, ctx, c)
		old, current := c.Nodes()[0], c.Nodes()[1]
		await.True(t, "figures of all but the release", func() bool {
			var states api.PartitionStates
			decode(t, harness.Request(t, ctx, "GET", "http://"+current.HTTPAddr+api.PathPartitionStates, nil), &states)
			right := len(states.Nodes) == 2
			for _, n := range states.Nodes {
				right = right && n.Answers && (n.Resources == nil) == (n.Node == old.ID)
			}
			for _, p := range states.Partitions {
				right = right && p.Blocked == "" && (p.Usage == nil) == (p.Primary == old.ID)
			}
			return right
		})
		var hour api.History
		decode(t, harness.Request(t, ctx, "GET", "http://"+current.HTTPAddr+api.PathHistory+"?cluster=true", nil), &hour)
		if len(hour.Missing) != 1 || hour.Missing[0] != old.ID {
			t.Errorf("the history lacks %q, want %s", hour.Missing, old.ID)
		}
	})
}
