package db_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
)

// scanValue returns the value that a scan finds for the only key of a cluster, or "".
func (w *world) scanValue(nodeID string) (value string, err error) {
	for item, err := range w.scanAll(nodeID) {
		if err != nil {
			return "", err
		}
		value = string(item.Value)
	}
	return value, nil
}

// forWritesAndDeletions runs a test with a change of "key". The storages must drop their tombstones, so
// that a page shows no trace of the deletion.
func forWritesAndDeletions(t *testing.T, s setup, test func(w *world, change clusterkit.Item)) {
	s.dropsTombstones = true
	for name, change := range map[string]clusterkit.Item{"write": {Key: "key", Value: []byte("new")}, "deletion": {Key: "key", Deleted: true}} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, s, func(w *world) {
				w.must(w.put("node-1", "key", "old"))
				test(w, change)
			})
		})
	}
}

func TestScanSeesNoChangeThatAFailoverUndoes(t *testing.T) {
	forWritesAndDeletions(t, setup{}, func(w *world, change clusterkit.Item) {
		primary, second, third := w.roles()
		w.disk(second).set(diskFault{full: true})
		w.disk(third).set(diskFault{full: true})
		write := background(func() error { return w.db(second).Write(w.t.Context(), change) })
		<-time.After(10 * time.Millisecond)
		var seen string
		scan := background(func() (err error) {
			seen, err = w.scanValue(third)
			return err
		})
		<-time.After(10 * time.Millisecond)
		w.Kill(primary)
		w.setDisks(diskFault{})
		w.fails(write(), clusterkit.ErrUnknown, "")
		w.must(scan())
		w.expect(second, "key", seen)
	})
}

func TestScanSeesNoDeletionThatARepairUndoes(t *testing.T) {
	inWorld(t, setup{minInSync: 2, dropsTombstones: true}, func(w *world) {
		primary, second, third := w.roles()
		w.must(w.put(primary, "key", "old"))
		w.Stop(third)
		w.disk(second).set(diskFault{full: true})
		write := background(func() error { return w.remove(primary, "key") })
		w.Eventually("the deletion on the primary", func() bool { return len(w.disk(primary).items(only)) == 0 })
		var seen string
		scan := background(func() (err error) {
			seen, err = w.scanValue(primary)
			return err
		})
		w.fails(write(), clusterkit.ErrUnknown, "no space left")
		w.setDisks(diskFault{})
		w.must(scan())
		w.expect(primary, "key", seen)
	})
}

func TestScanWaitsOnlyForTheDirtyKeysOfItsRange(t *testing.T) {
	inWorld(t, setup{minInSync: 3}, func(w *world) {
		primary, second, _ := w.roles()
		w.fill(3)
		w.disk(second).set(diskFault{full: true})
		w.fails(w.put(primary, "other", "value"), clusterkit.ErrUnknown, "no space left")
		w.expectKeys(w.db(second).Scan(w.t.Context(), clusterkit.Range{Prefix: "key-"}), keysBetween(0, 3)...)
		w.expectScanFails(second, "no space left")
	})
}

func TestScanWaitsUntilANewPrimaryHasAskedItsReplicas(t *testing.T) {
	inWorld(t, setup{}, func(w *world) {
		primary, second, third := w.roles()
		w.must(w.put(primary, "key", "old"))
		slow, elected := max(second, third), min(second, third)
		w.disk(slow).set(diskFault{hangs: true})
		write := background(func() error { return w.put(primary, "key", "new") })
		<-time.After(10 * time.Millisecond)
		w.Kill(primary)
		w.fails(write(), clusterkit.ErrUnknown, "")
		w.expectKeys(w.scanAll(elected), "key")
		if difference := w.difference(allKeys); difference != "" {
			w.t.Errorf("another failover would undo what the scan has seen: %s", difference)
		}
	})
}

func TestScanDiscardsThePageOfAPrimaryThatLosesItsLease(t *testing.T) {
	var hook readHook
	inWorld(t, setup{prepare: hook.prepare}, func(w *world) {
		primary, _, _ := w.roles()
		w.must(w.put(primary, "key", "old"))
		w.Isolate(primary)
		expire := sync.OnceFunc(func() { w.Clock(primary).Advance(time.Minute) })
		hook.set(func(call readCall) error {
			if call.after == "key" { // the last call of the page
				expire()
			}
			return call.disk(call.yield)
		})
		w.expectScanFails(primary, "")
	})
}

// failLate makes a write fail on all replicas, and returns when it has committed on the primary alone.
func (w *world) failLate(items ...clusterkit.Item) {
	w.t.Helper()
	primary, _, _ := w.roles()
	w.setDisks(diskFault{full: true, delay: 10 * time.Millisecond})
	w.disk(primary).set(diskFault{late: 5 * time.Second, delay: 10 * time.Millisecond})
	time.AfterFunc(5*time.Millisecond, func() { w.setDisks(diskFault{full: true}) })
	committed := time.After(5*time.Second + 11*time.Millisecond)
	w.fails(w.db(primary).Write(w.t.Context(), items...), clusterkit.ErrUnknown, "")
	<-committed
	w.setDisks(diskFault{})
}

func TestScanSeesNoLateCommitThatOnlyThePrimaryHas(t *testing.T) {
	forWritesAndDeletions(t, setup{}, func(w *world, change clusterkit.Item) {
		primary, second, _ := w.roles()
		w.failLate(change)
		if w.difference(allKeys) == "" {
			w.t.Fatal("the late commit is already repaired")
		}
		seen, err := w.scanValue(primary)
		w.must(err)
		w.Kill(primary)
		w.expect(second, "key", seen)
	})
}

func TestScanHasManyLateCommitsRepairedPageByPage(t *testing.T) {
	inWorld(t, setup{dropsTombstones: true}, func(w *world) {
		primary, _, _ := w.roles()
		w.fill(50)
		var tombstones []clusterkit.Item
		for i := range 60 { // the last ones never existed, so they stay in doubt
			tombstones = append(tombstones, clusterkit.Item{Key: keyOf(i), Deleted: true})
		}
		w.failLate(tombstones...)
		w.expectKeys(w.scanAll(primary), keysBetween(0, 50)...)
	})
}

// Only a revocation keeps the stopped replica, which lacks the late commit, from being elected.
func TestScanEndsEligibilityBeforeItShowsALateCommit(t *testing.T) {
	inWorld(t, setup{dropsTombstones: true}, func(w *world) {
		primary, second, _ := w.roles()
		w.failLate(clusterkit.Item{Key: "key", Deleted: true})
		w.Stop(second)
		w.WaitFor("an eligible replica", func(m *clusterkit.Map) bool { return len(m.Partitions[0].Eligible) == 1 })
		w.expectKeys(w.scanAll(primary))
		if eligible := w.Node(primary).Map().Partitions[0].Eligible; len(eligible) > 0 {
			w.t.Errorf("%v was not compared, and is still eligible", eligible)
		}
	})
}

func TestScanAndContinuousWritesDoNotWaitForEachOther(t *testing.T) {
	inWorld(t, setup{}, func(w *world) {
		primary, second, _ := w.roles()
		w.fill(300)
		w.setDisks(diskFault{delay: 7 * time.Millisecond, readDelay: 100 * time.Millisecond})
		writing, stop := context.WithTimeout(w.t.Context(), 30*time.Second)
		var writers sync.WaitGroup
		defer writers.Wait()
		defer stop()
		for range 4 { // one of them is always waiting, so the first key is never clean
			writers.Go(func() {
				for writing.Err() == nil {
					began := time.Now()
					if err := w.put(primary, keyOf(0), "value"); err != nil || time.Since(began) >= 100*time.Millisecond {
						w.t.Errorf("a write has waited %s, for example for a page: %v", time.Since(began), err)
					}
				}
			})
		}
		w.expectKeys(w.scanAll(second), keysBetween(0, 300)...)
		if writing.Err() != nil {
			w.t.Error("the scan has waited for the end of the writes")
		}
	})
}

func TestScanIsNotRestartedByRepairsOfOtherKeys(t *testing.T) {
	var hook readHook
	inWorld(t, setup{dropsTombstones: true, prepare: hook.prepare}, func(w *world) {
		primary, _, _ := w.roles()
		w.fill(3)
		w.failLate(clusterkit.Item{Key: "other", Deleted: true})
		hook.set(func(call readCall) error {
			if call.limit > 1 { // each read of a key in doubt is a repair
				_, _, _ = w.db(primary).Read(w.t.Context(), "other")
				<-time.After(10 * time.Millisecond)
			}
			return call.disk(call.yield)
		})
		w.expectKeys(w.db(primary).Scan(w.t.Context(), clusterkit.Range{Prefix: "key-"}), keysBetween(0, 3)...)
	})
}
