package db_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
)

const (
	lostFile      = "clusterkit-lost-writes.jsonl"
	discardedFile = "clusterkit-discarded-writes.jsonl"
)

// saved returns the keys and the values in a file of a node.
func (w *world) saved(nodeID, name string) (keys, values []string) {
	w.t.Helper()
	text, err := os.ReadFile(filepath.Join(w.Dir(nodeID), name))
	if !errors.Is(err, os.ErrNotExist) {
		w.must(err)
	}
	for line := range bytes.Lines(text) {
		var saved struct{ Key, Value []byte }
		w.must(json.Unmarshal(line, &saved))
		keys = append(keys, string(saved.Key))
		values = append(values, string(saved.Value))
	}
	return keys, values
}

// expectSaved checks the keys in a node's file of lost writes, and the warning about it.
func (w *world) expectSaved(nodeID string, want ...string) {
	w.t.Helper()
	if keys, _ := w.saved(nodeID, lostFile); !slices.Equal(keys, want) {
		w.t.Fatalf("%s has saved %q, want %q", nodeID, keys, want)
	}
	if len(want) > 0 {
		w.awaitWarning("lost-writes")
	}
}

func (w *world) expectValues(nodeID, name string, want ...string) {
	w.t.Helper()
	if _, values := w.saved(nodeID, name); !slices.Equal(values, want) {
		w.t.Fatalf("%s of %s has %q, want %q", name, nodeID, values, want)
	}
}

func (w *world) awaitWarning(text string) {
	w.t.Helper()
	w.Eventually("a warning with "+text, func() bool { return strings.Contains(w.fromAll("/health/detailed"), text) })
}

// moveAway replaces the replica of a node, which may be down, with one on a new node.
func (w *world) moveAway(nodeID string) {
	w.t.Helper()
	added := w.Add("node-4")
	w.Eventually("the lease of node-4", added.HoldsLease)
	w.must(added.Drain(w.t.Context(), nodeID))
	w.WaitFor("the move", func(m *clusterkit.Map) bool {
		_, isMember := m.Partitions[0].MemberOf(nodeID)
		return !isMember
	})
}

func (w *world) awaitRelease(d *disk) {
	w.t.Helper()
	began := time.Now()
	w.Eventually("the release", func() bool { return len(d.items(only)) == 0 })
	if took := time.Since(began); took > 5*time.Second {
		w.t.Errorf("the release has taken %v", took)
	}
}

func (w *world) removeLedgers() {
	for _, id := range w.IDs() {
		w.must(os.Remove(filepath.Join(w.Dir(id), "clusterkit-ledger.log")))
	}
}

func oldItem(key string) clusterkit.Item {
	return clusterkit.Item{Key: key, Value: []byte(key), Version: clusterkit.Version{Epoch: 1, Counter: 1}}
}

func TestReleaseSavesWhatThePartitionHasLost(t *testing.T) {
	inWorld(t, setup{dropsTombstones: true}, func(w *world) {
		older, stale, intact := w.roles()
		w.fill(40)
		w.Stop(stale)
		restore := w.snapshotNode(older)
		w.must(w.put(older, "lost", "value"))
		<-time.After(idleTime)
		w.PowerOff(older, intact)
		restore()
		w.startAll(older, stale)
		w.deleteRange(0, 5)
		w.moveAway(intact)
		w.startAll(intact)
		w.awaitRelease(w.disk(intact))
		w.expectSaved(intact, "lost")
	})
}

func TestReleaseSavesNoDeletedItems(t *testing.T) {
	for _, deleted := range []int{0, 20, 40} {
		inWorld(t, setup{dropsTombstones: true}, func(w *world) {
			_, _, stale := w.roles()
			w.fill(40)
			<-time.After(idleTime)
			w.Stop(stale)
			w.fill(30)
			w.deleteRange(40-deleted, 40)
			w.moveAway(stale)
			w.startAll(stale)
			w.awaitRelease(w.disk(stale))
			w.expectSaved(stale)
			w.expectValues(stale, discardedFile)
		})
	}
}

func TestReleaseWorksAfterLeaving(t *testing.T) {
	inWorld(t, setup{nodes: 4, token: "a-token-that-is-long-enough"}, func(w *world) {
		leaving, _, _ := w.roles()
		w.fill(40)
		d := w.disk(leaving)
		w.must(w.Node(leaving).Leave(w.t.Context()))
		w.awaitRelease(d)
		w.expectSaved(leaving)
	})
}

func TestReleaseWithoutDBSavesLastCopiesOnce(t *testing.T) {
	var failures atomic.Int32
	prepare := func(_ *world, _ *clusterkit.ClusterKit, s *clusterkit.Storage) bool {
		drop := s.Delete
		s.Delete = func(ctx context.Context, partitionID string) error {
			if failures.Add(1)%3 != 0 {
				return errFull
			}
			return drop(ctx, partitionID)
		}
		return false
	}
	inWorld(t, setup{prepare: prepare}, func(w *world) {
		_, second, intact := w.roles()
		w.disk(second).put(only, oldItem("shared"))
		w.disk(intact).put(only, oldItem("last"), oldItem("shared"))
		w.Stop(intact)
		w.moveAway(intact)
		w.startAll(intact)
		w.awaitRelease(w.disk(intact))
		w.expectSaved(intact, "last")
	})
}

func TestReleaseSavesItemsOfAnotherCluster(t *testing.T) {
	for _, hasDB := range []bool{true, false} {
		prepare := func(*world, *clusterkit.ClusterKit, *clusterkit.Storage) bool { return hasDB }
		inWorld(t, setup{prepare: prepare}, func(w *world) {
			w.Add("node-4")
			w.WaitHealthy()
			spare := slices.DeleteFunc(w.IDs(), func(id string) bool { return w.inSyncOn(id) > 0 })[0]
			d := w.disk(spare)
			w.Stop(spare)
			d.put(only, oldItem("old"))
			w.startAll(spare)
			w.awaitRelease(d)
			w.expectSaved(spare, "old")
		})
	}
}

func TestEmptyStorageWithoutLedgerIsRebuilt(t *testing.T) {
	inWorld(t, setup{}, func(w *world) {
		last, second, third := w.roles()
		w.fill(3)
		lost := w.disk(last)
		w.endAll(w.Stop, idleTime, second, third, last)
		w.removeLedgers()
		lost.replace(nil)
		w.startAll(last, second, third)
		w.settle()
		w.expectFilled(3)
	})
}

// After a deletion, a storage may be empty for a good reason.
func TestLearnerSavesWhatPrimaryWithoutLedgerLacks(t *testing.T) {
	for kept := range 3 {
		inWorld(t, setup{replicas: 2, dropsTombstones: true, sealed: true}, func(w *world) {
			planned := w.Map().Partitions[0].Desired
			last, learner := planned[0], planned[1]
			w.fill(3)
			w.deleteRange(2, 3)
			d := w.disk(last)
			w.endAll(w.Stop, idleTime, learner, last)
			w.must(os.Remove(filepath.Join(w.Dir(last), "clusterkit-ledger.log")))
			w.must(os.Remove(filepath.Join(w.Dir(learner), "clusterkit-ledger.log")))
			d.replace(d.items(only)[:kept])
			w.startAll(last)
			w.startAll(learner)
			w.settle()
			w.expectSaved(learner, []string{keyOf(0), keyOf(1)}[kept:]...)
		})
	}
}

func TestPartitionContinuesIfAllReplicasHaveLostItems(t *testing.T) {
	for name, kept := range map[string][]int{
		"memory":            {0, 0, 0},
		"expiry":            {20, 20, 20},
		"different backups": {0, 30, 20},
		"one node":          {0},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, setup{nodes: len(kept), replicas: len(kept)}, func(w *world) {
				w.fill(40)
				<-time.After(idleTime)
				for i, id := range w.IDs() {
					d := w.disk(id)
					w.Stop(id)
					d.replace(d.items(only)[:kept[i]])
				}
				w.startAll(w.IDs()...)
				w.must(w.put("node-1", "later", "value"))
				w.settle()
				w.expectFilled(slices.Max(kept))
				w.awaitWarning("all replicas of partition-0 have lost items")
			})
		})
	}
}

func TestVolumeThatReturnsTooLateIsSaved(t *testing.T) {
	inWorld(t, setup{}, func(w *world) {
		w.fill(1)
		<-time.After(idleTime)
		mount := w.disk("node-1").snapshot()
		for _, id := range w.IDs() {
			d := w.disk(id)
			w.Stop(id)
			d.replace(nil)
		}
		w.startAll(w.IDs()...)
		w.settle()
		w.Stop("node-1")
		mount()
		w.startAll("node-1")
		w.settle()
		w.expectSaved("node-1", keyOf(0))
	})
}
