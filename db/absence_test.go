package db_test

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

const (
	// beyondSample is a number of items of which the sample of a single partition has only a part.
	beyondSample = 3000
	// unsampled is the number of a key that no sample has. A sample has the keys that follow a witness,
	// which can be the last key of a batch of 1,000.
	unsampled = 2200
)

// itemsRead returns how many items all disks have yielded while f ran, and until the cluster was idle again.
func (w *world) itemsRead(f func()) int {
	total := func() (sum int) {
		for _, value := range w.disks.Range {
			d := value.(*disk)
			d.mu.Lock()
			sum += d.yielded
			d.mu.Unlock()
		}
		return sum
	}
	before := total()
	f()
	w.WaitHealthy()
	<-time.After(10 * time.Second)
	return total() - before
}

// fillIdle fills the partitions, and waits until their replicas are settled.
func (w *world) fillIdle(count int) {
	w.fill(count)
	<-time.After(idleTime)
}

func (w *world) pauseDuring(nodeID string, f func()) {
	w.Pause(nodeID)
	<-time.After(3 * time.Second)
	f()
	w.Resume(nodeID)
}

func (w *world) stopDuring(nodeID string, f func()) {
	w.Stop(nodeID)
	f()
	w.Restart(nodeID)
}

func (w *world) deleteKeys(nodeID string, keys ...string) {
	w.t.Helper()
	var items []clusterkit.Item
	for _, key := range keys {
		items = append(items, clusterkit.Item{Key: key, Deleted: true})
	}
	w.must(w.db(nodeID).Write(w.t.Context(), items...))
}

// powerOffLater returns a function that powers nodes off, and undoes what their ledgers have recorded
// in between. The disk of a test cluster does not include that file.
func (w *world) powerOffLater(nodeIDs ...string) (powerOff func()) {
	sizes := map[string]int64{}
	for _, id := range nodeIDs {
		path := filepath.Join(w.Dir(id), "clusterkit-ledger.log")
		info, err := os.Stat(path)
		w.must(err)
		sizes[path] = info.Size()
	}
	return func() {
		w.PowerOff(nodeIDs...)
		for path, size := range sizes {
			w.must(os.Truncate(path, size))
		}
	}
}

// edit changes the items of the only partition behind the back of the DB.
func (d *disk) edit(change func([]clusterkit.Item) []clusterkit.Item) {
	d.replace(change(d.items(only)))
}

func TestAShortAbsenceReadsFewItems(t *testing.T) {
	need.FullSpeed(t)
	t.Parallel()
	countReadsOfAbsences(t, 40_000)
}

// countReadsOfAbsences demands a cost that does not depend on the number of items.
func countReadsOfAbsences(t *testing.T, items int) {
	const bound = 10_000 // 1 % of a million
	inWorld(t, setup{sealed: true, partitions: 16, dropsTombstones: true}, func(w *world) {
		w.fillIdle(items)
		writeSome := func() {
			for i := range 200 {
				w.must(w.put("node-1", keyOf(i*100), time.Now().String()))
				w.deleteKeys("node-1", keyOf(i*100+1))
			}
		}
		for _, absence := range []struct {
			name string
			play func()
		}{
			{"a pause", func() { w.pauseDuring("node-2", func() {}) }},
			{"a restart", func() { w.stopDuring("node-3", func() {}) }},
			{"a crash", func() { w.Kill("node-2"); w.Restart("node-2") }},
			{"a full restart", func() { w.endAll(w.Stop, 0, w.IDs()...); w.startAll(w.IDs()...) }},
			{"a crash of all nodes", func() { w.endAll(w.Kill, 0, w.IDs()...); w.startAll(w.IDs()...) }},
			{"another pause", func() { w.pauseDuring("node-1", func() {}) }},
			{"a restart with 400 writes", func() { w.stopDuring("node-3", writeSome) }},
		} {
			read := w.itemsRead(absence.play)
			w.t.Logf("%s has read %d items", absence.name, read)
			if read > bound {
				w.t.Errorf("%s has read %d of %d items", absence.name, read, items)
			}
		}
		w.expectEqual(allKeys)
	})
}

func TestAReturningReplicaGetsWhatItHasMissed(t *testing.T) {
	for name, end := range endings {
		t.Run(name, func(t *testing.T) {
			inWorld(t, setup{sealed: true, dropsTombstones: true}, func(w *world) {
				primary, second, _ := w.roles()
				w.fillIdle(beyondSample)
				end(w)(second)
				w.must(w.put(primary, keyOf(unsampled), "changed"))
				w.must(w.put(primary, "new", "value"))
				w.deleteKeys(primary, keyOf(unsampled+1))
				w.Restart(second)
				w.settle()
				w.expectSaved(second)
			})
		})
	}
}

func TestAReturningPrimaryLosesItsFailedWrite(t *testing.T) {
	for name, end := range endings {
		t.Run(name, func(t *testing.T) {
			inWorld(t, setup{sealed: true}, func(w *world) {
				primary, second, _ := w.roles()
				w.fillIdle(beyondSample)
				end := end(w)
				if name == "power off" {
					powerOff := w.powerOffLater(primary)
					end = func(string) { powerOff() }
				}
				w.Isolate(primary)
				write := background(func() error { return w.put(primary, keyOf(unsampled), "failed") })
				<-time.After(10 * time.Millisecond)
				end(primary)
				w.fails(write(), clusterkit.ErrUnknown, "")
				w.Heal()
				w.must(w.put(second, "later", "value"))
				w.Restart(primary)
				w.settle()
			})
		})
	}
}

func TestAKeyLogNamesTheWritesThatItsReplicaHasMissed(t *testing.T) {
	inWorld(t, setup{sealed: true, dropsTombstones: true, nodes: 5, replicas: 4}, func(w *world) {
		planned := w.Map().Partitions[0].Desired
		first, early, late := planned[0], planned[1], planned[2]
		shortLived := keyOf(unsampled) + "+"
		w.fillIdle(beyondSample)
		w.Stop(early)
		w.must(w.put(first, shortLived, "value"))
		w.must(w.put(first, "newest", "value"))
		<-time.After(idleTime)
		w.Stop(late)
		w.deleteKeys(first, shortLived)
		w.Restart(early)
		w.Eventually("the catch-up", func() bool { return w.inSyncOn(early) == 1 })
		_, err := w.Node(early).Relocate(w.t.Context(), 0, clusterkit.Relocation{Primary: early})
		w.must(err)
		w.Eventually("the new primary", func() bool { return w.Node(early).Map().Partitions[0].Primary == early })
		w.Restart(late)
		w.settle()
	})
}

func TestALongAbsenceIsComparedInFull(t *testing.T) {
	inWorld(t, setup{sealed: true}, func(w *world) {
		primary, second, _ := w.roles()
		w.fillIdle(beyondSample)
		w.stopDuring(second, func() {
			w.must(w.put(primary, keyOf(unsampled), "changed"))
			flood := clusterkit.Item{Key: "z" + string(make([]byte, 100_000))}
			for range 20 {
				w.must(w.db(primary).Write(w.t.Context(), flood))
			}
		})
		w.settle()
	})
}

func TestAPrimaryWhoseKeyLogIsCutShortComparesInFull(t *testing.T) {
	inWorld(t, setup{sealed: true}, func(w *world) {
		primary, second, third := w.roles()
		w.fillIdle(beyondSample)
		w.Stop(second)
		w.must(w.put(primary, "first", "value"))
		powerOff := w.powerOffLater(primary, third)
		w.must(w.put(primary, keyOf(unsampled), "changed"))
		powerOff()
		w.startAll(primary, third)
		w.must(w.put(primary, "later", "value"))
		w.Restart(second)
		w.settle()
	})
}

// The database is restored while the node runs, as a remote one can be.
func TestAnOlderStorageIsFoundAfterAPause(t *testing.T) {
	inWorld(t, setup{sealed: true}, func(w *world) {
		primary, second, _ := w.roles()
		w.fillIdle(beyondSample)
		older := w.disk(second).copyFile()
		w.must(w.put(primary, keyOf(unsampled), "changed"))
		w.must(w.put(primary, keyOf(unsampled+500), "changed"))
		<-time.After(idleTime)
		w.pauseDuring(second, func() { w.disk(second).replaceFile(older) })
		w.settle()
	})
}

// All witnesses fit the older storage: the later values are deleted, and it lacks the last deleted keys too.
// The seal shows the restore only to a node that restarts.
func TestAStorageFromBeforeSomeDeletionsBringsNoKeyBack(t *testing.T) {
	for name, during := range map[string]func(*world, string, func()){"stop": (*world).stopDuring, "pause": (*world).pauseDuring} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, setup{sealed: true, dropsTombstones: true}, func(w *world) {
				primary, second, _ := w.roles()
				w.fillIdle(beyondSample)
				older := w.disk(second).copyFile()
				w.deleteKeys(primary, "first") // it stays a witness
				w.deleteKeys(primary, keyOf(unsampled))
				for i := range 40 {
					w.deleteKeys(primary, keyOf(beyondSample+i))
				}
				<-time.After(idleTime)
				during(w, second, func() { w.disk(second).replaceFile(older) })
				w.settle()
			})
		})
	}
}

func TestASampleFindsAPartlyRestoredStorageBeforeItJoins(t *testing.T) {
	inWorld(t, setup{sealed: true}, func(w *world) {
		_, second, _ := w.roles()
		w.fillIdle(beyondSample)
		w.stopDuring(second, func() {
			w.disk(second).edit(func(items []clusterkit.Item) []clusterkit.Item { return slices.Delete(items, 500, 2500) })
		})
		w.settle()
		w.expectFilled(beyondSample)
	})
}

// The first attempt repairs the sampled keys, so a second one could take the replica for intact.
func TestAnInterruptedComparisonIsRepeatedInFull(t *testing.T) {
	inWorld(t, setup{sealed: true}, func(w *world) {
		_, second, _ := w.roles()
		w.fillIdle(2 * beyondSample)
		d := w.disk(second)
		w.stopDuring(second, func() {
			d.edit(func(items []clusterkit.Item) []clusterkit.Item { return slices.Delete(items, 500, 5500) })
			d.set(diskFault{delay: time.Second})
		})
		w.Eventually("a part of the copy", func() bool { return len(d.items(only)) > 2000 })
		w.Kill(second)
		d.set(diskFault{})
		w.Restart(second)
		w.settle()
	})
}

// edits change one item, which neither a witness nor the sample has.
var edits = map[string]func([]clusterkit.Item) []clusterkit.Item{
	"lost": func(items []clusterkit.Item) []clusterkit.Item { return slices.Delete(items, unsampled, unsampled+1) },
	"corrupt": func(items []clusterkit.Item) []clusterkit.Item {
		items[unsampled].Value = []byte("corrupt")
		return items
	},
	"added": func(items []clusterkit.Item) []clusterkit.Item {
		return slices.Insert(items, unsampled+1, oldItem(keyOf(unsampled)+"+"))
	},
}

func TestAnEditedReplicaIsRepairedBeforeItJoins(t *testing.T) {
	for name, edit := range edits {
		for _, sealed := range []bool{false, true} {
			t.Run(fmt.Sprint(name, " with a seal: ", sealed), func(t *testing.T) {
				inWorld(t, setup{sealed: sealed, dropsTombstones: true}, func(w *world) {
					primary, _, _ := w.roles()
					w.fillIdle(beyondSample)
					d := w.disk(primary)
					w.stopDuring(primary, func() {
						d.edit(edit)
						_, _ = d.swapSeal(w.t.Context(), "") // the storage notices the edit
						d.set(diskFault{readDelay: time.Second})
					})
					// The next process finds an intact seal, but the comparison has not finished.
					w.Eventually("the lease", w.Node(primary).HoldsLease)
					w.stopDuring(primary, func() { d.set(diskFault{}) })
					w.settle()
					w.expect(primary, keyOf(unsampled), keyOf(unsampled))
					w.expect(primary, keyOf(unsampled)+"+", "")
				})
			})
		}
	}
}

// The edited replica is the first primary after its restart, so only the other one can compare the two.
func TestAReplicaIsComparedWithAPrimaryThatWasEdited(t *testing.T) {
	inWorld(t, setup{replicas: 2}, func(w *world) {
		planned := w.Map().Partitions[0].Desired
		edited, intact := planned[0], planned[1]
		w.fillIdle(beyondSample)
		w.pauseDuring(intact, func() {
			w.Kill(edited) // a clean stop would hand its intact replica to the third node
			w.disk(edited).edit(edits["lost"])
			w.Restart(edited)
			w.expect(edited, keyOf(0), keyOf(0))
		})
		w.settle()
		w.expectSaved(intact, keyOf(unsampled))
	})
}

func TestARestartWithoutASealReadsEachReplicaOnce(t *testing.T) {
	countReadsWithoutASeal(t, 5*beyondSample)
}

func countReadsWithoutASeal(t *testing.T, items int) {
	const slack = 7000 // for the samples
	inWorld(t, setup{partitions: 16}, func(w *world) {
		w.fillIdle(items)
		read := w.itemsRead(func() {
			w.stopDuring("node-2", func() { w.must(w.put("node-1", keyOf(unsampled), "changed")) })
		})
		w.t.Logf("a restart without a seal has read %d items", read)
		if read < 2*items || read > 2*items+slack {
			w.t.Errorf("a node has %d items", items)
		}
		// Two replicas are compared with the primary, which also checks its versions.
		read = w.itemsRead(func() {
			w.endAll(w.Stop, 0, w.IDs()...)
			w.startAll(w.IDs()...)
		})
		w.t.Logf("a full restart without a seal has read %d items", read)
		if read > 6*items+slack {
			w.t.Errorf("a node has %d items", items)
		}
		w.settle()
	})
}

func TestTheVersionsAreCheckedAgainAfterABrokenSeal(t *testing.T) {
	inWorld(t, setup{sealed: true, nodes: 1}, func(w *world) {
		w.fillIdle(10)
		d := w.disk("node-1")
		w.stopDuring("node-1", func() {
			d.put(only, clusterkit.Item{Key: "foreign", Version: clusterkit.Version{Epoch: 70}})
			_, _ = d.swapSeal(w.t.Context(), "of another node")
		})
		w.fails(w.put("node-1", "foreign", "value"), clusterkit.ErrUnavailable, "min-epoch")
	})
}

func TestASampleDuringWritesIsNoReasonForAFullComparison(t *testing.T) {
	inWorld(t, setup{sealed: true}, func(w *world) {
		primary, second, _ := w.roles()
		w.fillIdle(5 * beyondSample)
		w.disk(second).set(diskFault{delay: 5 * time.Millisecond, readDelay: time.Millisecond})
		read := w.itemsRead(func() {
			w.pauseDuring(second, func() {})
			for i := 0; i < 100 || w.inSyncOn(second) == 0; i++ {
				w.must(w.put(primary, keyOf(i%1000), "changed"))
				<-time.After(time.Millisecond)
			}
		})
		if read > 5*beyondSample {
			w.t.Errorf("%d items were read", read)
		}
	})
}

func TestARebuiltReplicaIsComparedInFull(t *testing.T) {
	inWorld(t, setup{sealed: true}, func(w *world) {
		_, second, _ := w.roles()
		w.fillIdle(beyondSample)
		w.disk(second).corrupt(keyOf(unsampled))
		p := w.Map().Partitions[0]
		member, _ := p.MemberOf(second)
		w.must(w.Node(second).RebuildReplica(w.t.Context(), clusterkit.RebuildReplicaRequest{Epoch: p.Epoch, Member: member}))
		w.settle()
	})
}

func TestAReturningReplicaGetsTheWritesOfReplicate(t *testing.T) {
	inWorld(t, setup{sealed: true}, func(w *world) {
		primary, second, _ := w.roles()
		w.fillIdle(beyondSample)
		w.stopDuring(second, func() {
			w.must(w.replicate(w.t.Context(), keyOf(unsampled), "changed"))
			w.must(w.put(primary, "later", "value"))
			if status, body := w.request(http.MethodDelete, primary, "/metadata/clusterkit%2Fdb-replicate"); status >= http.StatusBadRequest {
				w.t.Fatal(body)
			}
		})
		w.settle()
	})
}

func TestAReturningReplicaGetsTheWritesOfANodeWithoutADB(t *testing.T) {
	for _, volatile := range []bool{false, true} {
		downgraded := ""
		prepare := func(_ *world, ck *clusterkit.ClusterKit, _ *clusterkit.Storage) bool {
			return ck.GetMyNodeID() != downgraded
		}
		inWorld(t, setup{sealed: true, nodes: 5, replicas: 4, volatile: volatile, prepare: prepare, reReplicationDelay: time.Hour}, func(w *world) {
			primary, second, third := w.roles()
			w.fillIdle(beyondSample)
			w.pauseDuring(second, func() {
				w.stopDuring(primary, func() { downgraded = primary })
				w.Eventually("the old primary", func() bool { return w.Node(third).Map().Partitions[0].Primary == primary })
				p := &w.Node(third).Map().Partitions[0]
				write := func(ctx context.Context, node *clusterkit.Node, version clusterkit.Version) error {
					return w.diskOf(node.Store).storage().Store(ctx, only, []clusterkit.Item{{Key: keyOf(unsampled), Value: []byte("changed"), Version: version}})
				}
				w.Eventually("the write", func() bool { return w.Node(primary).Replicate(w.t.Context(), p, write) == nil })
				w.stopDuring(primary, func() { downgraded = "" })
				<-time.After(10 * time.Second)
			})
			w.settle()
		})
	}
}

func TestAPauseWithDataInMemoryReadsFewItems(t *testing.T) {
	inWorld(t, setup{sealed: true, volatile: true}, func(w *world) {
		primary, second, _ := w.roles()
		w.fillIdle(2 * beyondSample)
		read := w.itemsRead(func() {
			w.pauseDuring(primary, func() { w.must(w.put(second, keyOf(unsampled), "changed")) })
		})
		if read > beyondSample {
			w.t.Errorf("%d items were read", read)
		}
		w.settle()
	})
}

func TestAReplicaThatIsAheadOfAForcedPrimaryIsComparedInFull(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		inWorld(t, setup{sealed: true, nodes: 3, replicas: 2, reReplicationDelay: time.Hour}, func(w *world) {
			planned := w.Map().Partitions[0].Desired
			ahead, behind := planned[0], planned[1]
			w.fillIdle(beyondSample)
			d := w.disk(behind)
			d.set(diskFault{full: true, unreadable: true})
			w.pauseDuring(behind, func() {
				w.must(w.put(ahead, keyOf(unsampled), "lost"))
				w.must(w.put(ahead, keyOf(unsampled+500), "overwritten"))
				<-time.After(idleTime)
				w.Isolate(ahead)
			})
			d.set(diskFault{})
			if restarts {
				w.stopDuring(behind, func() {})
			}
			w.Eventually("the forced primary", func() bool {
				return w.Node(behind).AcceptDataLoss(w.t.Context(), 0, w.Map().Partitions[0].Epoch, behind) == nil
			})
			w.must(w.put(behind, keyOf(unsampled+500), "later"))
			w.Heal()
			w.settle()
		})
	}
}

// The restored machine has a valid key log, which lacks the later write.
func TestAReplicaThatIsAheadOfARestoredPrimaryIsComparedInFull(t *testing.T) {
	inWorld(t, setup{sealed: true}, func(w *world) {
		older, stale, intact := w.roles()
		w.fillIdle(beyondSample)
		w.Stop(stale)
		restore := w.snapshotNode(older)
		w.must(w.put(older, keyOf(unsampled), "lost"))
		<-time.After(idleTime)
		w.endAll(w.Kill, 0, older, intact)
		restore()
		w.startAll(older, stale)
		w.must(w.put(older, "later", "value"))
		w.startAll(intact)
		w.settle()
		w.expectSaved(intact, keyOf(unsampled))
	})
}

func TestAFullComparisonObeysTheRateLimit(t *testing.T) {
	const rate = 64 << 10
	inWorld(t, setup{sealed: true}, func(w *world) {
		_, second, _ := w.roles()
		const items = 20_000
		w.fillIdle(items)
		w.must(w.Node(second).SetMetadata(w.t.Context(), "kvstore/migration", `{"bytes_per_second":65536}`))
		w.powerOffLater(second)()
		w.Restart(second)
		w.Eventually("the lease", w.Node(second).HoldsLease)
		began := time.Now()
		w.settle()
		// The copier and the comparison each read the partition once.
		if least := time.Duration(2*items*2*len(keyOf(0))/rate) * time.Second; time.Since(began) < least {
			w.t.Errorf("it has taken %v, and the limit demands %v", time.Since(began), least)
		}
	})
}
