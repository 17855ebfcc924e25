package db_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
)

func (w *world) remove(nodeID, key string) error {
	return w.db(nodeID).Write(w.t.Context(), clusterkit.Item{Key: key, Deleted: true})
}

// expectStable demands that a key has a value on each node in turn as the primary, and after a verification.
func (w *world) expectStable(key, want string) {
	w.t.Helper()
	w.expect("node-1", key, want)
	w.WaitHealthy()
	w.verify("node-1")
	for _, id := range w.Map().Partitions[0].Desired {
		w.movePrimary(id)
		w.expect(id, key, want)
	}
	w.settle()
}

func TestAPrimaryThatMissesSeveralEpochsAcknowledgesNothing(t *testing.T) {
	inWorld(t, setup{dropsTombstones: true}, func(w *world) {
		primary, second, third := w.roles()
		w.must(w.put(primary, "key", "old"))
		w.disk(min(second, third)).set(diskFault{full: true}) // it is elected, undoes the write, and steps down
		w.disk(primary).set(diskFault{pausesUntil: time.Now().Add(8 * time.Second), delay: 100 * time.Millisecond})
		write := background(func() error { return w.remove(primary, "key") })
		<-time.After(150 * time.Millisecond)
		w.disk(primary).set(diskFault{full: true})
		w.Pause(primary)
		<-time.After(5 * time.Second)
		w.Resume(primary)
		w.fails(write(), clusterkit.ErrUnknown, "")
	})
}

func TestAReadDoesNotReturnADeletionThatARepairUndoes(t *testing.T) {
	inWorld(t, setup{minInSync: 2, dropsTombstones: true}, func(w *world) {
		primary, second, third := w.roles()
		w.must(w.put(primary, "key", "old"))
		w.Stop(third)
		w.disk(second).set(diskFault{full: true})
		write := background(func() error { return w.remove(primary, "key") })
		w.Eventually("the deletion on the primary", func() bool { return len(w.disk(primary).items(only)) == 0 })
		var early clusterkit.Item
		read := background(func() (err error) {
			early, _, err = w.db(primary).Read(w.t.Context(), "key")
			return err
		})
		w.fails(write(), clusterkit.ErrUnknown, "no space left")
		w.verify(primary)
		w.setDisks(diskFault{})
		w.must(read())
		w.Restart(third)
		w.expectStable("key", string(early.Value))
	})
}

func TestALateCommitBringsNoDeletedKeyBack(t *testing.T) {
	const late = 15 * time.Second
	for _, then := range []string{"retry", "eviction", "restart", "full stop"} {
		for i, role := range []string{"primary", "follower"} {
			t.Run(role+" "+then, func(t *testing.T) {
				inWorld(t, setup{dropsTombstones: true, groupCommit: then == "restart"}, func(w *world) {
					planned := w.Map().Partitions[0].Desired
					victim, other := planned[i], planned[2]
					w.disk(victim).set(diskFault{late: late})
					committed := time.After(late + time.Millisecond)
					if then == "retry" {
						time.AfterFunc(10*time.Millisecond, func() { w.setDisks(diskFault{}) })
					}
					w.must(w.put(other, "key", "value"))
					w.setDisks(diskFault{})
					w.must(w.remove(other, "key"))
					switch then {
					case "restart":
						w.Kill(victim)
						w.Restart(victim)
					case "full stop":
						w.WaitHealthy()
						w.Stop(planned[1-i])
						w.PowerOff(victim, other)
						for _, id := range planned {
							w.Restart(id)
						}
					}
					<-committed
					w.expectStable("key", "")
				})
			})
		}
	}
}

// No replica can store anything, so the primary cannot overwrite the failed write in advance.
func TestALateCommitOnOneReplicaHasOneOutcome(t *testing.T) {
	for _, deleted := range []bool{false, true} {
		for victim := range 2 {
			t.Run(fmt.Sprint("replica ", victim, " deleted ", deleted), func(t *testing.T) {
				inWorld(t, setup{dropsTombstones: true}, func(w *world) {
					planned := w.Map().Partitions[0].Desired
					w.must(w.put(planned[0], "key", "old"))
					w.setDisks(diskFault{full: true, delay: 10 * time.Millisecond})
					w.disk(planned[victim]).set(diskFault{late: 5 * time.Second, delay: 10 * time.Millisecond})
					time.AfterFunc(5*time.Millisecond, func() { w.setDisks(diskFault{full: true}) })
					write := clusterkit.Item{Key: "key", Value: []byte("new"), Deleted: deleted}
					w.fails(w.db(planned[0]).Write(w.t.Context(), write), clusterkit.ErrUnknown, "")
					committed := time.After(5*time.Second + time.Millisecond)
					w.expect(planned[0], "key", "old")
					w.setDisks(diskFault{})
					<-committed
					if victim > 0 {
						w.expectEqual(allKeys)
					}
					outcome := w.get(planned[0], "key")
					w.Kill(planned[0])
					w.expect(planned[2], "key", outcome)
				})
			})
		}
	}
}

func TestAFailedWriteThatAReadHasMissedStaysUndone(t *testing.T) {
	inWorld(t, setup{nodes: 1}, func(w *world) {
		w.must(w.put("node-1", "key", "old"))
		w.setDisks(diskFault{late: 2 * time.Second, delay: 10 * time.Millisecond})
		time.AfterFunc(5*time.Millisecond, func() { w.setDisks(diskFault{}) })
		w.fails(w.put("node-1", "key", "new"), clusterkit.ErrUnknown, "")
		w.expect("node-1", "key", "old")
		<-time.After(3 * time.Second)
		w.expect("node-1", "key", "old")
	})
}

func TestANewPrimaryDoesNotSpreadItsLossOfTheLastBatch(t *testing.T) {
	inWorld(t, setup{}, func(w *world) {
		primary, second, third := w.roles()
		w.fill(5)
		w.Kill(primary)
		elected := min(second, third)
		w.must(w.disk(elected).drop(w.t.Context(), only))
		w.expectFilled(5)
	})
}

func TestACatchUpDoesNotGiveACorruptValueTheMajority(t *testing.T) {
	inWorld(t, setup{}, func(w *world) {
		primary, second, _ := w.roles()
		w.must(w.put(primary, "key", "intact"))
		w.Stop(second)
		w.disk(primary).corrupt("key")
		w.Restart(second)
		w.WaitHealthy()
		w.expectStable("key", "intact")
	})
}

func TestVerifySavesTheIntactItemsOfAReplicaThatItReplaces(t *testing.T) {
	inWorld(t, setup{}, func(w *world) {
		primary, second, third := w.roles()
		w.fill(100)
		w.disk(second).put(only, clusterkit.Item{Key: keyOf(0), Version: clusterkit.Version{Epoch: 1 << 40}})
		for _, id := range []string{primary, third} {
			w.disk(id).replace(slices.Delete(w.disk(id).items(only), 90, 91))
		}
		if got, _ := w.verify(primary); !strings.Contains(got[second], "impossible version") {
			w.t.Fatal(got)
		}
		w.settle()
		w.expectFilled(100)
	})
}

func TestACorruptReplicaIsNotEmptiedWithoutAReadableSource(t *testing.T) {
	inWorld(t, setup{}, func(w *world) {
		primary, second, third := w.roles()
		w.fill(10)
		w.disk(second).put(only, clusterkit.Item{Key: keyOf(0), Version: clusterkit.Version{Epoch: 1 << 40}})
		w.verify(primary)
		w.disk(primary).set(diskFault{unreadable: true})
		w.disk(third).set(diskFault{unreadable: true})
		<-time.After(5 * time.Second)
		if held := len(w.disk(second).items(only)); held != 10 {
			w.t.Errorf("the last readable replica has %d items", held)
		}
		w.setDisks(diskFault{})
		w.settle()
		w.expectFilled(10)
	})
}

func TestVerifyRestoresAnItemOnALearnerToo(t *testing.T) {
	inWorld(t, setup{}, func(w *world) {
		primary, second, _ := w.roles()
		w.fill(1)
		w.Stop(second)
		w.Wipe(second)
		w.must(w.disk(primary).drop(w.t.Context(), only))
		w.Restart(second)
		w.WaitFor("the learner", func(m *clusterkit.Map) bool {
			_, isMember := m.CurrentMember(&m.Partitions[0], second)
			return isMember && m.Node(second).Alive
		})
		w.verify(primary)
		w.expect(primary, keyOf(0), keyOf(0))
		if len(w.disk(second).items(only)) == 0 {
			w.t.Error("a learner that has compared this page would join without the item")
		}
	})
}

func TestABlockedPrimaryDoesNotPassItsLossToALearner(t *testing.T) {
	inWorld(t, setup{minInSync: 2}, func(w *world) {
		primary, _, third := w.roles()
		w.fill(5)
		w.Stop(third)
		w.must(w.disk(primary).drop(w.t.Context(), only))
		w.disk(primary).set(diskFault{full: true})
		w.fails(w.put(primary, "key", "value"), clusterkit.ErrUnknown, "no space left")
		w.Restart(third)
		w.WaitFor("another primary", func(m *clusterkit.Map) bool { return m.Partitions[0].Primary != primary })
		w.expectFilled(5)
	})
}
