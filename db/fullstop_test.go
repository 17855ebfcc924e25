package db_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
)

// idleTime is long enough for a primary to settle its replicas, and for a ledger to reach the disk.
const idleTime = 2 * time.Second

// endAll ends nodes one after the other, with a pause after each.
func (w *world) endAll(end func(nodeID string), pause time.Duration, nodeIDs ...string) {
	for _, id := range nodeIDs {
		end(id)
		<-time.After(pause)
	}
}

func (w *world) startAll(nodeIDs ...string) {
	for _, id := range nodeIDs {
		w.Restart(id)
	}
	for _, id := range nodeIDs {
		w.Eventually("the lease of "+id, w.Node(id).HoldsLease)
	}
}

func (w *world) expectUnavailable(nodeID, key string) {
	w.t.Helper()
	_, _, err := w.db(nodeID).Read(w.t.Context(), key)
	w.fails(err, clusterkit.ErrUnavailable, "")
}

// endings has the ways in which a node can end.
var endings = map[string]func(w *world) func(nodeID string){
	"stop":      func(w *world) func(string) { return w.Stop },
	"kill":      func(w *world) func(string) { return w.Kill },
	"power off": func(w *world) func(string) { return func(id string) { w.PowerOff(id) } },
}

func TestAnyTwoNodesServeAfterFullStop(t *testing.T) {
	for _, test := range []struct {
		ending    string
		pause     time.Duration
		minInSync int
	}{{"stop", 0, 1}, {"stop", 0, 2}, {"stop", 3 * time.Second, 2}, {"kill", 3 * time.Second, 1}} {
		t.Run(fmt.Sprint(test), func(t *testing.T) {
			inWorld(t, setup{partitions: 4, minInSync: test.minInSync}, func(w *world) {
				w.fill(20)
				<-time.After(idleTime)
				running := w.IDs()
				// No node has the time to catch up before the next stop.
				for _, pair := range [][]string{{"node-1", "node-2"}, {"node-3", "node-2"}, {"node-1", "node-3"}} {
					w.endAll(endings[test.ending](w), test.pause, running...)
					running = pair
					w.startAll(pair...)
					w.expectFilled(20)
				}
				w.must(w.put("node-1", "later", "value"))
				w.Restart("node-2")
				w.settle()
			})
		})
	}
}

func TestOnlyReplicasThatMissedNoWriteServe(t *testing.T) {
	inWorld(t, setup{nodes: 5, partitions: 10}, func(w *world) {
		<-time.After(20 * time.Second) // all five nodes vote
		w.fill(60)
		w.endAll(w.Stop, 0, "node-1", "node-2")
		partitionOf := func(key string) *clusterkit.Partition {
			p, err := w.Node("node-3").GetPartition(key)
			w.must(err)
			return p
		}
		onThird := map[string]bool{}
		written := map[string]bool{}
		// The placement differs between runs. So every other partition with node-3 is written, and
		// every other one without it.
		kinds := map[bool][]string{}
		for i := range 60 {
			p := partitionOf(keyOf(i))
			_, hasThird := p.MemberOf("node-3")
			onThird[keyOf(i)] = hasThird
			if !slices.Contains(kinds[hasThird], p.ID) {
				kinds[hasThird] = append(kinds[hasThird], p.ID)
			}
			if slices.Index(kinds[hasThird], p.ID)%2 == 0 {
				written[keyOf(i)] = true
				w.must(w.put("node-3", keyOf(i), "new"))
			}
		}
		if len(kinds[true]) < 2 || len(kinds[false]) < 2 {
			t.Fatalf("node-3 has %v and lacks %v, want two partitions of each kind", kinds[true], kinds[false])
		}
		w.Stop("node-3")
		w.endAll(w.Kill, 0, "node-4", "node-5")

		w.startAll("node-1", "node-2", "node-3")
		var blocked []string
		for key := range onThird {
			switch {
			case !written[key]:
				w.expect("node-1", key, key)
			case onThird[key]:
				w.expect("node-1", key, "new")
			default:
				blocked = append(blocked, key)
			}
		}
		w.expectUnavailable("node-1", slices.Min(blocked))
		w.startAll("node-4", "node-5")
		w.settle()
		for key := range written {
			w.expect("node-1", key, "new")
		}
	})
}

// The restart makes the primary forget that the key is pending. Once a client has read the write,
// the replicas without it must not serve.
func TestFailedWriteEndsEligibilityBeforeItIsRead(t *testing.T) {
	inWorld(t, setup{}, func(w *world) {
		primary, second, third := w.roles()
		w.must(w.put(primary, "key", "old"))
		w.disk(second).set(diskFault{hangs: true})
		w.disk(third).set(diskFault{hangs: true})
		stored := w.disk(primary)
		write := background(func() error { return w.put(primary, "key", "new") })
		w.Eventually("the write on the primary", func() bool { return string(stored.items(only)[0].Value) == "new" })
		w.endAll(w.Kill, 0, primary, second, third)
		w.fails(write(), clusterkit.ErrUnknown, "")

		w.setDisks(diskFault{full: true, unreadable: true})
		stored.set(diskFault{})
		w.startAll(primary, second)
		w.expect(primary, "key", "new")
		w.endAll(w.Stop, 0, primary, second)

		w.setDisks(diskFault{})
		w.startAll(second, third)
		w.expectUnavailable(third, "key")
	})
}

// snapshot returns a function that restores the present items of the disk.
func (d *disk) snapshot() (restore func()) {
	items := d.items(only)
	return func() { d.replace(items) }
}

func (d *disk) replace(items []clusterkit.Item) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.partitions[only] = slices.Clone(items)
}

func (w *world) deleteRange(from, to int) {
	w.t.Helper()
	var tombstones []clusterkit.Item
	for i := from; i < to; i++ {
		tombstones = append(tombstones, clusterkit.Item{Key: keyOf(i), Deleted: true})
	}
	w.must(w.db(w.Nodes()[0].GetMyNodeID()).Write(w.t.Context(), tombstones...))
}

func TestLostStorageIsRebuilt(t *testing.T) {
	for ending, end := range endings {
		for _, storage := range []string{"empty", "older"} {
			t.Run(ending+"/"+storage, func(t *testing.T) {
				inWorld(t, setup{dropsTombstones: true, groupCommit: storage == "older"}, func(w *world) {
					w.fill(40)
					for i, startsFirst := range []bool{true, false} {
						last, second, third := w.roles()
						lost := w.disk(last)
						restore := lost.snapshot()
						w.must(w.put(last, "key", fmt.Sprint(i)))
						w.deleteRange(39-i, 40)
						<-time.After(idleTime)
						w.endAll(end(w), idleTime, second, third, last)
						restore()
						if storage == "empty" {
							lost.replace(nil)
						}
						order := []string{second, third, last}
						if startsFirst {
							order = []string{last, second, third}
						}
						w.startAll(order[:2]...)
						w.expect(second, "key", fmt.Sprint(i))
						w.startAll(order[2])
						w.settle()
						w.expectFilled(39 - i)
						w.expect(last, keyOf(39-i), "")
					}
					if !strings.Contains(w.log.String(), "the storage has lost writes") {
						w.t.Error("no node has logged the loss")
					}
				})
			})
		}
	}
}

func TestPurgedPartitionIsNoLoss(t *testing.T) {
	for ending, end := range endings {
		t.Run(ending, func(t *testing.T) {
			inWorld(t, setup{dropsTombstones: true}, func(w *world) {
				primary, second, stale := w.roles()
				w.fill(40)
				<-time.After(idleTime)
				w.Stop(stale)
				w.deleteRange(0, 40)
				w.endAll(end(w), 0, second, primary)
				w.startAll(stale, primary, second)
				w.settle()
				if items := w.disk(stale).items(only); len(items) > 0 {
					w.t.Errorf("%d deleted items have returned", len(items))
				}
			})
		})
	}
}

// loseEveryCompleteReplica leaves "old" on one node, and empties the two storages that had "new".
func (w *world) loseEveryCompleteReplica() (stale, emptied string, restore func()) {
	primary, emptied, stale := w.roles()
	w.must(w.put(primary, "key", "old"))
	w.Stop(stale)
	w.must(w.put(primary, "key", "new"))
	restore = w.disk(emptied).snapshot()
	disks := []*disk{w.disk(primary), w.disk(emptied)}
	w.endAll(w.Stop, 0, emptied, primary)
	for _, d := range disks {
		d.replace(nil)
	}
	w.startAll(primary, emptied, stale)
	w.expectUnavailable(stale, "key")
	return stale, emptied, restore
}

func TestPartitionWaitsForItsStorage(t *testing.T) {
	inWorld(t, setup{}, func(w *world) {
		stale, emptied, restore := w.loseEveryCompleteReplica()
		if warnings := fmt.Sprint(w.Node(emptied).Warnings()); !strings.Contains(warnings, "the storage has lost writes") {
			w.t.Errorf("the warnings are %s", warnings)
		}
		w.Stop(emptied)
		restore()
		w.startAll(emptied)
		w.expect(stale, "key", "new")
		w.settle()
	})
}

func TestOperatorAcceptsLostStorage(t *testing.T) {
	inWorld(t, setup{}, func(w *world) {
		stale, _, _ := w.loseEveryCompleteReplica()
		w.must(w.Node(stale).AcceptDataLoss(w.t.Context(), 0, w.Map().Partitions[0].Epoch, stale))
		w.settle()
		nodes := w.IDs()
		w.endAll(w.Kill, 0, nodes...)
		w.startAll(slices.DeleteFunc(nodes, func(id string) bool { return id == stale })...)
		w.expect(nodes[0], "key", "old")
	})
}

func TestStorageMayBecomeReadableAfterStart(t *testing.T) {
	inWorld(t, setup{nodes: 1, replicas: 1}, func(w *world) {
		w.fill(3)
		for _, fault := range []diskFault{{unreadable: true}, {readHangs: true}} {
			w.Stop("node-1")
			w.setDisks(fault)
			w.startAll("node-1")
			w.setDisks(diskFault{})
			w.expectFilled(3)
			w.settle()
		}
	})
}

// snapshotNode returns a function that restores the present storage and ledger of a node, like the
// snapshot of a running machine.
func (w *world) snapshotNode(nodeID string) (restore func()) {
	name := filepath.Join(w.Dir(nodeID), "clusterkit-ledger.log")
	ledger, err := os.ReadFile(name)
	w.must(err)
	restoreDisk := w.disk(nodeID).snapshot()
	return func() {
		restoreDisk()
		w.must(os.WriteFile(name, ledger, 0o600))
	}
}

func TestOlderMachineIsRebuilt(t *testing.T) {
	for ending, end := range endings {
		t.Run(ending, func(t *testing.T) {
			inWorld(t, setup{dropsTombstones: true}, func(w *world) {
				older, second, third := w.roles()
				w.fill(10)
				restore := w.snapshotNode(older)
				w.fill(20)
				<-time.After(idleTime)
				w.endAll(end(w), idleTime, second, third, older)
				restore()
				w.startAll(older, second)
				w.expectFilled(20)
				w.startAll(third)
				w.settle()
			})
		})
	}
}

func TestLateReplicaSavesWhatThePartitionHasLost(t *testing.T) {
	inWorld(t, setup{dropsTombstones: true}, func(w *world) {
		older, stale, intact := w.roles()
		w.fill(10)
		w.Stop(stale)
		restore := w.snapshotNode(older)
		w.must(w.put(older, "lost", "value"))
		<-time.After(idleTime)
		w.PowerOff(older, intact)
		restore()
		w.startAll(older, stale)
		w.deleteRange(0, 5)
		w.Eventually("the catch-up", func() bool { return w.inSyncOn(stale) == 1 })
		w.movePrimary(stale)

		w.startAll(intact)
		w.settle()
		name := filepath.Join(w.Dir(intact), "clusterkit-lost-writes.jsonl")
		text, err := os.ReadFile(name)
		w.must(err)
		var saved struct{ Key, Value []byte }
		w.must(json.Unmarshal(text, &saved))
		if string(saved.Key) != "lost" || string(saved.Value) != "value" {
			w.t.Errorf("the file has %s", text)
		}
		warns := func() bool { return strings.Contains(w.fromAll("/health/detailed"), "lost-writes") }
		w.Eventually("the warning", warns)
		w.must(os.Remove(name))
		w.Eventually("the end of the warning", func() bool { return !warns() })
	})
}

func TestLearnerSavesOnlyWhatItsSourceHasLost(t *testing.T) {
	inWorld(t, setup{replicas: 2, dropsTombstones: true}, func(w *world) {
		planned := w.Map().Partitions[0].Desired
		source, learner := w.disk(planned[0]), planned[1]
		savesAfter := func(change func()) bool {
			<-time.After(idleTime)
			w.Stop(learner)
			change()
			w.startAll(learner)
			w.settle()
			return strings.Contains(w.fromAll("/health/detailed"), "lost-writes")
		}
		w.fill(40)
		if savesAfter(func() { w.deleteRange(0, 1) }) {
			w.t.Error("a deletion counts as a loss")
		}
		if !savesAfter(func() { source.replace(source.items(only)[1:]) }) {
			w.t.Error("the last copy of an item is gone")
		}
	})
}

func TestReplicateEndsEligibility(t *testing.T) {
	inWorld(t, setup{}, func(w *world) {
		primary, second, _ := w.roles()
		ck := w.Node(primary)
		w.Stop(second)
		w.WaitFor("an eligible replica", func(m *clusterkit.Map) bool { return len(m.Partitions[0].Eligible) == 1 })
		write := func(context.Context, *clusterkit.Node, clusterkit.Version) error { return nil }
		w.must(ck.Replicate(w.t.Context(), &ck.Map().Partitions[0], write))
		if eligible := ck.Map().Partitions[0].Eligible; len(eligible) > 0 {
			w.t.Errorf("%v has missed a write", eligible)
		}
	})
}

// The library cannot see the writes of such a program, so it cannot notice the loss.
func TestCopierAloneErasesNothingAfterLostStorage(t *testing.T) {
	withoutDB := func(*world, *clusterkit.ClusterKit, *clusterkit.Storage) bool { return false }
	inWorld(t, setup{prepare: withoutDB}, func(w *world) {
		last, second, third := w.roles()
		for _, id := range w.IDs() {
			w.disk(id).put(only, clusterkit.Item{Key: "key", Value: []byte("value"), Version: clusterkit.Version{Counter: 1}})
		}
		lost := w.disk(last)
		w.endAll(w.Stop, 0, second, third, last)
		lost.replace(nil)
		w.startAll(last, second, third)
		w.WaitHealthy()
		_, report := w.request(http.MethodPost, last, "/clusterkit/verify?partition="+only)
		if len(lost.items(only)) != 1 {
			w.t.Errorf("the verification has not restored the item: %s", report)
		}
	})
}
