package clusters_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
)

func TestHooksThatKeepFailingRaiseAWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var broken atomic.Bool
		storage := func() error {
			if broken.Load() {
				return errors.New("the database is locked\nsecond line")
			}
			return nil
		}
		c := clustertest.New(t, clustertest.Config{
			Nodes:   1,
			Cluster: clusterkit.Config{ReplicationFactor: 2, PartitionCount: 2, MinInSync: 1},
			Prepare: func(ck *clusterkit.ClusterKit) {
				if ck.GetMyNodeID() == "node-2" {
					ck.HandlePartitionChange(func(context.Context, clusterkit.PartitionChange) error { return storage() })
					ck.HandlePartitionRelease(func(context.Context, string) error { return storage() })
				}
			},
		})
		warnsUntilRepair := func(beginning string) {
			t.Helper()
			node := c.Node("node-2")
			warns := func() bool {
				return slices.ContainsFunc(node.Warnings(), func(w string) bool {
					return strings.HasPrefix(w, beginning) && strings.HasSuffix(w, "the database is locked")
				})
			}
			c.Eventually("the warning that "+beginning, warns)
			broken.Store(false)
			c.Eventually("the end of the warning", func() bool { return !warns() })
		}

		broken.Store(true)
		c.Add("node-2")
		warnsUntilRepair("the hook keeps failing for partition-0, partition-1")
		c.WaitHealthy()

		broken.Store(true)
		if err := c.Node("node-1").SetReplicationFactor(t.Context(), 1); err != nil {
			t.Fatal(err)
		}
		warnsUntilRepair("the release hook keeps failing for partition-")
	})
}

func TestCopyThatIsNotDueBlamesNoOtherHook(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, clustertest.Config{
			Nodes:   1,
			Cluster: clusterkit.Config{ReplicationFactor: 2, PartitionCount: 1},
			Prepare: func(ck *clusterkit.ClusterKit) {
				ck.HandlePartitionChange(func(context.Context, clusterkit.PartitionChange) error { return nil })
			},
		})
		node := c.Add("node-2")
		c.Eventually("the reason for the delay", func() bool {
			return slices.ContainsFunc(node.Moves(), func(m clusterkit.Move) bool { return strings.Contains(m.Waiting, "all nodes know") })
		})
	})
}
