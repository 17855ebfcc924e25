package db_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
)

// lose removes the item of a key behind the back of the library.
func (d *disk) lose(key string) {
	d.replace(slices.DeleteFunc(d.items(only), func(item clusterkit.Item) bool { return item.Key == key }))
}

// comebacks has the ways in which the replica of a stopped node is replaced.
var comebacks = map[string]func(w *world, nodeID string){
	"catch-up": func(w *world, nodeID string) {
		w.startAll(nodeID)
		w.settle()
	},
	"release": func(w *world, nodeID string) {
		w.moveAway(nodeID)
		w.startAll(nodeID)
		w.awaitRelease(w.disk(nodeID))
	},
}

func TestALostItemIsToldFromDeletedOnes(t *testing.T) {
	for name, comeBack := range comebacks {
		t.Run(name, func(t *testing.T) {
			inWorld(t, setup{dropsTombstones: true}, func(w *world) {
				primary, second, intact := w.roles()
				w.must(w.remove(primary, keyOf(10))) // it must not excuse the loss of a later value
				w.fill(60)
				<-time.After(idleTime)
				w.Stop(intact)
				w.deleteRange(0, 5)
				for _, id := range []string{primary, second} {
					w.Stop(id)
					w.startAll(id)
					w.Eventually("the catch-up", func() bool { return w.inSyncOn(id) == 1 })
				}
				w.disk(primary).lose(keyOf(10))
				w.disk(second).lose(keyOf(10))
				comeBack(w, intact)
				w.expectSaved(intact, keyOf(10))
				w.expectValues(intact, discardedFile)
			})
		})
	}
}

func TestAnUnconfirmedWriteIsSaved(t *testing.T) {
	for name, comeBack := range comebacks {
		t.Run(name, func(t *testing.T) {
			inWorld(t, setup{}, func(w *world) {
				primary, second, intact := w.roles()
				w.fill(3)
				w.must(w.put(primary, "last", "acknowledged"))
				w.Kill(intact)
				w.fill(3)
				w.disk(primary).lose("last")
				w.disk(second).lose("last")
				comeBack(w, intact)
				w.expectValues(intact, discardedFile, "acknowledged")
			})
		})
	}
}

func TestASkippedWriteIsSavedDespiteALaterVersion(t *testing.T) {
	for name, comeBack := range comebacks {
		t.Run(name, func(t *testing.T) {
			inWorld(t, setup{}, func(w *world) {
				older, stale, intact := w.roles()
				w.must(w.put(older, "key", "first"))
				restore := w.snapshotNode(older)
				w.must(w.put(older, "key", "second"))
				w.Kill(stale)
				w.must(w.put(older, "key", "third"))
				<-time.After(idleTime)
				w.PowerOff(older, intact)
				restore()
				w.startAll(older, stale)
				w.Eventually("the repair of the key", func() bool { return w.inSyncOn(stale) == 1 })
				comeBack(w, intact)
				w.expectValues(intact, lostFile, "third")
			})
		})
	}
}

// A quorum with a restored disk forgets the epochs in which the write was acknowledged.
func TestAWriteOfAForgottenEpochIsSaved(t *testing.T) {
	for _, test := range []struct {
		handovers int
		idle      time.Duration
	}{{0, 0}, {0, idleTime}, {8, idleTime}} {
		inWorld(t, setup{}, func(w *world) {
			stale, older, intact := w.roles()
			w.must(w.put(stale, "key", "old"))
			<-time.After(idleTime)
			backup := w.t.TempDir()
			w.must(os.CopyFS(backup, os.DirFS(w.Dir(older))))
			restoreDisk := w.disk(older).snapshot()
			w.Kill(stale)
			w.expect(intact, "key", "old")
			for i := range test.handovers {
				w.movePrimary([]string{older, intact}[i%2])
				w.Eventually("equal maps", func() bool { return w.Node(older).Map().Version == w.Node(intact).Map().Version })
			}
			w.must(w.put(intact, "key", "acknowledged"))
			<-time.After(test.idle)
			w.PowerOff(older, intact)
			restoreDisk()
			w.must(os.RemoveAll(w.Dir(older)))
			w.must(os.CopyFS(w.Dir(older), os.DirFS(backup)))
			w.startAll(stale, older)
			w.expect(stale, "key", "old")
			w.startAll(intact)
			w.settle()
			w.expectValues(intact, lostFile, "acknowledged")
		})
	}
}

func TestALearnerKeepsWhatItCannotSave(t *testing.T) {
	inWorld(t, setup{}, func(w *world) {
		primary, second, intact := w.roles()
		w.fill(40)
		<-time.After(idleTime)
		w.Stop(intact)
		w.disk(primary).lose(keyOf(3))
		w.disk(second).lose(keyOf(3))
		obstacle := filepath.Join(w.Dir(intact), lostFile)
		w.must(os.Mkdir(obstacle, 0o700))
		w.startAll(intact)
		w.awaitWarning("is a directory")
		w.must(w.put(primary, "later", "value"))
		w.must(os.Remove(obstacle))
		w.settle()
		w.expectValues(intact, lostFile, keyOf(3))
	})
}

func TestTheLoserOfATieIsSaved(t *testing.T) {
	for _, hasDB := range []bool{true, false} {
		prepare := func(*world, *clusterkit.ClusterKit, *clusterkit.Storage) bool { return hasDB }
		inWorld(t, setup{replicas: 2, prepare: prepare}, func(w *world) {
			planned := w.Map().Partitions[0].Desired
			for _, id := range planned {
				w.disk(id).put(only, oldItem("intact"))
			}
			w.Stop(planned[1])
			w.disk(planned[0]).corrupt("intact")
			w.startAll(planned[1])
			w.settle()
			w.expectValues(planned[1], lostFile, "intact")
		})
	}
}

// A corrupt value has the majority once it was copied to a new replica.
func TestVerifySavesAnOutvotedValue(t *testing.T) {
	inWorld(t, setup{}, func(w *world) {
		primary, second, third := w.roles()
		w.must(w.put(primary, "key", "intact"))
		w.disk(primary).corrupt("key")
		w.disk(second).corrupt("key")
		w.verify(primary)
		w.expectValues(third, discardedFile, "intact")
	})
}

func TestAnIsolatedReplicaSavesAPartitionThatRestartsEmpty(t *testing.T) {
	inWorld(t, setup{volatile: true}, func(w *world) {
		primary, second, isolated := w.roles()
		w.fill(2)
		w.Isolate(isolated)
		w.must(w.put(primary, "later", "value"))
		w.PowerOff(primary, second)
		w.startAll(primary, second)
		w.expect(primary, "later", "")
		w.Heal()
		w.settle()
		w.expectSaved(isolated, keyOf(0), keyOf(1))
	})
}

func TestALateDeleteLosesNoWrite(t *testing.T) {
	for _, then := range []string{"read", "overwrite", "restart", "follower"} {
		t.Run(then, func(t *testing.T) {
			var timesOut atomic.Bool
			prepare := func(_ *world, _ *clusterkit.ClusterKit, s *clusterkit.Storage) bool {
				drop := s.Delete
				s.Delete = func(ctx context.Context, partitionID string) error {
					if timesOut.Swap(false) {
						return context.DeadlineExceeded
					}
					return drop(ctx, partitionID)
				}
				return true
			}
			inWorld(t, setup{nodes: 4, prepare: prepare}, func(w *world) {
				_, _, victim := w.roles()
				spare := slices.DeleteFunc(w.IDs(), func(id string) bool { return w.inSyncOn(id) > 0 })[0]
				move := func(from, to string) {
					_, err := w.Node(to).Relocate(w.t.Context(), 0, clusterkit.Relocation{From: from, To: to})
					w.must(err)
					w.Eventually("the release", func() bool { return len(w.disk(from).items(only)) == 0 })
				}
				w.fill(5)
				<-time.After(idleTime)
				timesOut.Store(true)
				move(victim, spare)
				move(spare, victim)
				if then == "restart" {
					w.Kill(victim)
					w.startAll(victim)
					w.settle()
				}
				if then != "follower" {
					w.movePrimary(victim)
				}
				w.fill(10)
				w.must(w.disk(victim).drop(w.t.Context(), only))
				if then == "overwrite" {
					for i := range 6 { // the primary steps down, which can leave an outcome unknown
						w.Eventually("a write", func() bool { return w.put(victim, keyOf(i), keyOf(i)) == nil })
					}
				}
				w.expectFilled(10)
				w.settle()
			})
		})
	}
}
