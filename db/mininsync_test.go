package db_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
)

func (w *world) awaitMinInSync(want int) {
	w.t.Helper()
	w.WaitFor("the MinInSync", func(m *clusterkit.Map) bool { return m.Config.MinInSync == want && m.Config.PendingMinInSync == 0 })
}

func TestByDefaultNoWriteIsOnOneDiskAlone(t *testing.T) {
	inWorld(t, setup{nodes: 5, defaultMinInSync: true, reReplicationDelay: time.Minute}, func(w *world) {
		<-time.After(20 * time.Second) // all five nodes vote
		primary, second, third := w.roles()
		w.endAll(w.Stop, 0, second, third)
		w.must(w.put(primary, "key", "acknowledged"))
		w.Kill(primary)
		w.Wipe(primary)
		w.startAll(second, third, primary)
		w.expect(second, "key", "acknowledged")
	})
}

func TestByDefaultReplicateNeedsTwoReplicas(t *testing.T) {
	inWorld(t, setup{nodes: 5, defaultMinInSync: true, prepare: withoutDB}, func(w *world) {
		<-time.After(20 * time.Second) // all five nodes vote
		primary, second, third := w.roles()
		w.endAll(w.Stop, 0, second, third)
		w.WaitFor("both stops", func(m *clusterkit.Map) bool { return len(m.Partitions[0].InSync) == 1 })
		ck := w.Node(primary)
		err := ck.Replicate(w.t.Context(), &ck.Map().Partitions[0], func(context.Context, *clusterkit.Node, clusterkit.Version) error { return nil })
		if !errors.Is(err, clusterkit.ErrUnavailable) {
			w.t.Errorf("a write to one replica returns %v", err)
		}
	})
}

func TestTheDefaultMinInSyncFollowsTheClusterUntilAnOperatorSetsIt(t *testing.T) {
	inWorld(t, setup{nodes: 1, defaultMinInSync: true}, func(w *world) {
		ck, ctx := w.Node("node-1"), w.t.Context()
		w.must(w.put("node-1", "key", "on one node"))
		w.Add("node-2")
		w.awaitMinInSync(2)
		w.must(ck.SetReplicationFactor(ctx, 1))
		w.awaitMinInSync(1)
		w.must(ck.SetReplicationFactor(ctx, 2))
		w.awaitMinInSync(2)

		w.must(ck.SetMinInSync(ctx, 1))
		w.endAll(w.Stop, 0, w.IDs()...)
		w.startAll(w.IDs()...)
		w.must(w.put("node-1", "key", "after a restart"))
		w.settle()
		w.awaitMinInSync(1)
	})
}
