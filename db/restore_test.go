package db_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
)

// powerOffDuringWrite leaves a different part of a write on each replica. No process remembers it.
func (w *world) powerOffDuringWrite() {
	primary, second, third := w.roles()
	w.disk(second).set(diskFault{torn: true})
	w.disk(third).set(diskFault{full: true})
	write := background(func() error {
		return w.db(primary).Write(w.t.Context(), clusterkit.Item{Key: "added"}, clusterkit.Item{Key: keyOf(10), Deleted: true})
	})
	<-time.After(10 * time.Millisecond)
	w.PowerOff(w.IDs()...)
	w.fails(write(), clusterkit.ErrUnknown, "")
	w.setDisks(diskFault{})
}

func TestReplicasConvergeAfterAllNodesHaveFailedDuringAWrite(t *testing.T) {
	all := []string{"node-1", "node-2", "node-3"}
	unchanged := func(string, []string) error { return nil }
	fork := func(dir string, _ []string) error {
		_, err := clusterkit.Fork(dir, "restored")
		return err
	}
	recovery := func(dir string, survivors []string) error {
		_, err := clusterkit.Recover(dir, survivors...)
		return err
	}
	for name, c := range map[string]struct {
		survivors, added []string
		restore          func(dir string, survivors []string) error
	}{
		"restart":       {all, nil, unchanged},
		"fork":          {all, nil, fork},
		"one survivor":  {all[2:], []string{"node-4", "node-5"}, recovery},
		"two survivors": {all[1:], []string{"node-4"}, recovery},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, setup{minInSync: 2, dropsTombstones: true}, func(w *world) {
				w.fill(11)
				w.powerOffDuringWrite()
				for _, id := range c.survivors {
					w.must(c.restore(w.Dir(id), c.survivors))
					w.Restart(id)
				}
				w.WaitReady()
				w.expectFilled(10)
				outcome := w.get("node-3", keyOf(10))
				for _, id := range c.added {
					w.Add(id)
				}
				w.settle()
				w.expect("node-3", keyOf(10), outcome)
				w.must(w.put("node-3", keyOf(0), "new"))
				w.expect("node-3", keyOf(0), "new")
			})
		})
	}
}

// Store would ignore the write, because its version is below that of the stored item.
func TestNoWriteToAnItemOfAnotherClusterIsAcknowledged(t *testing.T) {
	slowScans := func(_ *world, _ *clusterkit.ClusterKit, s *clusterkit.Storage) bool {
		read := s.Read
		s.Read = func(ctx context.Context, id, after string, limit int, yield func(clusterkit.Item) bool) error {
			if limit > 100 {
				<-time.After(time.Second)
			}
			return read(ctx, id, after, limit, yield)
		}
		return true
	}
	inWorld(t, setup{nodes: 1, prepare: slowScans}, func(w *world) {
		w.fill(3000)
		restored := w.disk("node-1")
		w.Stop("node-1")
		restored.put(only, clusterkit.Item{Key: "last", Version: clusterkit.Version{Epoch: 70}})
		w.Restart("node-1")
		w.fails(w.put("node-1", "last", "value"), clusterkit.ErrUnavailable, "min-epoch")
		w.expectReported("node-1", "the key")
		w.must(w.Node("node-1").RaiseEpochs(w.t.Context(), 71))
		w.must(w.put("node-1", "last", "value"))
		w.expect("node-1", "last", "value")
	})
}

// The new cluster would delete the items, because its primaries do not have them.
func TestANodeDoesNotJoinWithTheItemsOfADeletedDataDir(t *testing.T) {
	keepsDatabase := func(w *world, ck *clusterkit.ClusterKit, s *clusterkit.Storage) bool {
		*s = w.diskOf(ck.GetMyNodeID()).storage()
		return true
	}
	inWorld(t, setup{prepare: keepsDatabase}, func(w *world) {
		w.fill(10)
		w.Stop("node-2")
		w.Wipe("node-2")
		for range 2 {
			if err := w.TryRestart("node-2"); !errors.Is(err, clusterkit.ErrDataDir) || !strings.Contains(err.Error(), "empty the storage") {
				w.t.Fatal(err)
			}
		}
		w.diskOf("node-2").set(diskFault{unreadable: true})
		if err := w.TryRestart("node-2"); !errors.Is(err, clusterkit.ErrDataDir) {
			w.t.Fatalf("with unreadable storage: %v", err)
		}
		w.setDisks(diskFault{})
		w.must(w.diskOf("node-2").drop(w.t.Context(), only))
		w.Restart("node-2")
		w.WaitHealthy()
	})
}
