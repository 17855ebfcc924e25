package clusters_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/hooks"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// TestExplicitAcknowledgement copies in the background.
func TestExplicitAcknowledgement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		told := make(chan clusterkit.PartitionChange, 16)
		prepare := func(ck *clusterkit.ClusterKit) {
			ck.HandlePartitionChange(func(_ context.Context, change clusterkit.PartitionChange) error {
				if ck.GetMyNodeID() == "node-2" && change.CopyTo.ID == "node-2" && change.CopyFrom != nil {
					told <- change
				}
				return nil
			})
		}
		c := clustertest.New(t, clustertest.Config{
			Nodes:   2,
			Cluster: clusterkit.Config{PartitionCount: 1, ReplicationFactor: 2},
			Options: func(o *clusterkit.Options) { o.ExplicitAcknowledge = true },
			Prepare: prepare,
		})
		one, two := c.Node("node-1"), c.Node("node-2")
		ctx, cancel := context.WithTimeout(t.Context(), await.Timeout)
		defer cancel()
		change := <-told
		if got, ok := inside(two).Hooks.Progress(0, change.Member); !ok || got.Phase == hooks.PhaseQueued {
			t.Errorf("progress of the copy: %+v", got)
		}
		elsewhere, earlier := change, change
		elsewhere.Member.Store = one.StoreID()
		earlier.Member.Incarnation--
		for name, wrong := range map[string]clusterkit.PartitionChange{"on another disk": elsewhere, "assigned earlier": earlier} {
			if err := two.Acknowledge(ctx, wrong); !errors.Is(err, clusterkit.ErrStale) {
				t.Errorf("acknowledgement of a copy %s: %v", name, err)
			}
		}
		if err := one.Acknowledge(ctx, change); !errors.Is(err, clusterkit.ErrStale) {
			t.Errorf("acknowledgement by another node: %v", err)
		}
		if p := one.Map().Partitions[0]; p.IsInSync(change.Member) {
			t.Error("in sync before it was acknowledged")
		}
		c.Eventually("word that the copy waits for the application", func() bool {
			moves := two.Moves()
			return len(moves) > 0 && moves[0].Node == "node-2" && moves[0].Waiting == "the application has not acknowledged it yet"
		})
		for range 2 {
			if err := two.Acknowledge(ctx, change); err != nil {
				t.Errorf("acknowledgement: %v", err)
			}
		}
		c.Eventually("copy in sync", func() bool { return two.Map().Partitions[0].IsInSync(change.Member) })
		gone, end := context.WithCancel(ctx)
		end()
		if err := two.Acknowledge(gone, change); err != nil {
			t.Errorf("acknowledgement of what is in sync, with a context that has ended: %v", err)
		}
		waitSettled(c, 2)
	})
}

// TestHooksCompleteAfterACrash tests the cursor in a whole node. The process
// dies during the hook of a first assignment.
func TestHooksCompleteAfterACrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		crashed := make(chan struct{})
		var first, second, third copyLog
		hook := func(partition string, from, to *clusterkit.Node) {
			if partition == "partition-2" {
				<-crashed
				return
			}
			first.hook(partition, from, to)
		}
		c := clustertest.New(t, clustertest.Config{
			Nodes:   1,
			Cluster: clusterkit.Config{PartitionCount: 4},
			Prepare: func(ck *clusterkit.ClusterKit) { ck.OnPartitionChange(hook) },
		})
		c.Eventually("record of three partitions", func() bool {
			data, err := os.ReadFile(filepath.Join(c.Dir("node-1"), "clusterkit-hooks.json"))
			return err == nil && strings.Contains(string(data), `"completed":{"0":1,"1":1,"3":1}`)
		})
		c.Kill("node-1")
		close(crashed)

		hook = second.hook
		c.Restart("node-1")
		c.Eventually("call after the crash", func() bool { return len(second.all()) > 0 })
		if got := second.all(); !slices.Equal(got, []string{"partition-2: node-1 from nobody"}) {
			t.Errorf("after the crash the hook was called for %q", got)
		}
		c.Stop("node-1")

		hook = third.hook
		c.Restart("node-1")
		c.WaitReady("node-1")
		c.Stop("node-1")
		if got := third.all(); len(got) != 0 {
			t.Errorf("after everything was completed the hook was called for %q", got)
		}
	})
}
