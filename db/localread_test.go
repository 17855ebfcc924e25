package db_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/control"
)

// isReadLocally reports whether a node reads a key without another node.
func (w *world) isReadLocally(nodeID, key string) bool {
	return w.RoundTrips(func() { w.get(nodeID, key) }) == 0
}

func (w *world) awaitLocalRead(nodeID, key string) {
	w.t.Helper()
	w.Eventually("a local read on "+nodeID, func() bool { return w.isReadLocally(nodeID, key) })
}

// withReader runs a test in which "key" is "old", and a follower reads it locally. That follower is not
// the Raft leader, so the cluster can do without it at once.
func withReader(t *testing.T, s setup, test func(w *world, primary, reader, other string)) {
	inWorld(t, s, func(w *world) {
		primary, reader, other := w.roles()
		if reader == w.Leader() {
			reader, other = other, reader
		}
		w.must(w.put(primary, "key", "old"))
		w.awaitLocalRead(reader, "key")
		test(w, primary, reader, other)
	})
}

// expectNever demands that a read of "key" fails, or returns another value.
func (w *world) expectNever(nodeID, wrong string) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), 50*time.Millisecond)
	defer cancel()
	if item, _, err := w.db(nodeID).Read(ctx, "key"); err == nil && string(item.Value) == wrong {
		w.t.Fatalf("%s has returned %q", nodeID, wrong)
	}
}

func TestFollowersReadLocallyAgainAfterEachChangeOfAnIdlePartition(t *testing.T) {
	withReader(t, setup{}, func(w *world, primary, reader, other string) {
		w.Stop(other)
		w.awaitLocalRead(reader, "key")
		w.Restart(other)
		w.awaitLocalRead(other, "key")
		w.movePrimary(other)
		w.awaitLocalRead(primary, "key")
		w.expect(reader, "key", "old")
	})
}

func TestAnEvictedReaderWithAnOutdatedMapReturnsNoStaleValue(t *testing.T) {
	withReader(t, setup{}, func(w *world, primary, reader, _ string) {
		w.disk(reader).set(diskFault{full: true})
		time.AfterFunc(10*time.Millisecond, func() { w.Isolate(reader) })
		w.must(w.put(primary, "another", "it evicts the reader"))
		w.must(w.put(primary, "key", "new"))
		w.expectNever(reader, "old")
	})
}

func TestAPrimaryThatStepsDownWaitsForADepartingReader(t *testing.T) {
	withReader(t, setup{}, func(w *world, primary, reader, _ string) {
		w.disk(reader).set(diskFault{full: true})
		w.disk(primary).set(diskFault{full: true})
		time.AfterFunc(10*time.Millisecond, func() { w.Isolate(reader) })
		w.must(w.put(primary, "key", "new"))
		for _, departure := range w.Map().Partitions[0].Departures {
			if departure.Member.Node == reader {
				w.t.Error("the write has succeeded while the reader may still hold its lease")
			}
		}
	})
}

// evict rebuilds a replica of the first partition, as an operator can.
func (w *world) evict(by string, member clusterkit.Member) error {
	req := control.RebuildReplicaRequest{Epoch: w.Map().Partitions[0].Epoch, Member: member}
	return control.Of(w.Node(by)).RebuildReplica(w.t.Context(), req)
}

func TestAFollowerReadsNoPendingKeyLocally(t *testing.T) {
	withReader(t, setup{}, func(w *world, primary, reader, other string) {
		w.disk(other).set(diskFault{delay: time.Second})
		write := background(func() error { return w.put(primary, "key", "new") })
		<-time.After(10 * time.Millisecond)
		w.expectNever(reader, "new")
		w.must(write())
	})
}

func TestALocalReadThatAWriteOvertakesIsDiscarded(t *testing.T) {
	withReader(t, setup{}, func(w *world, primary, reader, other string) {
		w.disk(other).set(diskFault{delay: time.Second})
		w.disk(reader).set(diskFault{readDelay: 20 * time.Millisecond})
		write := background(func() error {
			<-time.After(time.Millisecond)
			return w.put(primary, "key", "new")
		})
		w.expectNever(reader, "new")
		w.must(write())
	})
}

func TestALocalReadThatOutlastsItsLeaseIsDiscarded(t *testing.T) {
	var onRead atomic.Pointer[func()]
	withReader(t, setup{prepare: beforeNextRead(&onRead)}, func(w *world, _, reader, _ string) {
		w.Isolate(reader)
		onRead.Store(new(func() { w.Clock(reader).Advance(time.Minute) }))
		w.expectNever(reader, "old")
	})
}

func TestALocalReadOfAReplicaThatMovesAwayMeanwhileIsDiscarded(t *testing.T) {
	withReader(t, setup{nodes: 4}, func(w *world, primary, reader, _ string) {
		member, _ := w.Map().Partitions[0].MemberOf(reader)
		w.disk(reader).set(diskFault{readDelay: 200 * time.Millisecond})
		release := background(func() error {
			<-time.After(time.Millisecond)
			return errors.Join(w.evict(primary, member), w.disk(reader).drop(w.t.Context(), only))
		})
		w.expect(reader, "key", "old")
		w.must(release())
	})
}

// The follower that stays holds up every round, so no request tells the reader that its keys are clean.
func TestARestartedFollowerReadsLocallyOnlyAfterACleanRequest(t *testing.T) {
	withReader(t, setup{minInSync: 3}, func(w *world, primary, reader, other string) {
		w.disk(other).set(diskFault{full: true})
		w.fails(w.put(primary, "key", "new"), clusterkit.ErrUnknown, "no space left")
		w.Stop(reader)
		w.Restart(reader)
		w.Eventually("the reader to be in sync", func() bool { return w.inSyncOn(reader) == 1 })
		w.WaitReady()
		if w.isReadLocally(reader, "another") {
			w.t.Error("it reads locally")
		}
		w.setDisks(diskFault{})
		w.awaitLocalRead(reader, "another")
	})
}

func TestALearnerReadsNothingLocally(t *testing.T) {
	withReader(t, setup{}, func(w *world, primary, reader, _ string) {
		w.Stop(reader)
		w.must(w.put(primary, "key", "new"))
		w.disk(reader).set(diskFault{delay: 2 * time.Second})
		w.Restart(reader)
		for w.inSyncOn(reader) == 0 {
			w.expectNever(reader, "old")
			<-time.After(20 * time.Millisecond)
		}
	})
}

func TestALocalReadReturnsNoLateCommit(t *testing.T) {
	withReader(t, setup{}, func(w *world, primary, reader, _ string) {
		w.setDisks(diskFault{full: true, delay: 10 * time.Millisecond})
		w.disk(reader).set(diskFault{late: 5 * time.Second, delay: 10 * time.Millisecond})
		time.AfterFunc(5*time.Millisecond, func() { w.setDisks(diskFault{full: true}) })
		committed := time.After(5*time.Second + 11*time.Millisecond)
		w.fails(w.put(primary, "key", "new"), clusterkit.ErrUnknown, "")
		<-committed
		seen := w.get(reader, "key")
		if later := w.get(primary, "key"); seen == "new" && later == "old" {
			w.t.Error("the primary has returned an older value than the follower before it")
		}
	})
}

func TestALocalReadReturnsNoVersionOfAnotherCluster(t *testing.T) {
	withReader(t, setup{}, func(w *world, _, reader, _ string) {
		w.disk(reader).put(only, clusterkit.Item{Key: "key", Value: []byte("foreign"), Version: clusterkit.Version{Epoch: 99}})
		w.expect(reader, "key", "old")
	})
}

func TestAFollowerWhoseStorageFailsOrHangsLeavesItsReadsToThePrimary(t *testing.T) {
	var hook readHook
	withReader(t, setup{prepare: hook.prepare}, func(w *world, _, reader, _ string) {
		w.disk(reader).set(diskFault{unreadable: true})
		w.expect(reader, "key", "old")

		w.disk(reader).set(diskFault{readHangs: true})
		var hanging atomic.Int32
		hook.set(func(call readCall) error {
			if call.node == reader {
				hanging.Add(1)
			}
			return call.disk(call.yield)
		})
		for range 10 {
			w.expect(reader, "key", "old")
		}
		if hanging.Load() != 1 {
			w.t.Errorf("%d reads have waited for the storage, want 1", hanging.Load())
		}
		w.setDisks(diskFault{})
		w.awaitLocalRead(reader, "key")
	})
}

// On a saturated node, a goroutine can wait that long for a processor.
func TestOneLateReadAmongQuickOnesDoesNotStopLocalReads(t *testing.T) {
	var hook readHook
	withReader(t, setup{prepare: hook.prepare}, func(w *world, _, reader, _ string) {
		var isDelayed atomic.Bool
		hook.set(func(call readCall) error {
			if call.node == reader && !isDelayed.Swap(true) {
				<-time.After(300 * time.Millisecond)
			}
			return call.disk(call.yield)
		})
		late := background(func() error {
			_, _, err := w.db(reader).Read(w.t.Context(), "key")
			return err
		})
		<-time.After(100 * time.Millisecond)
		w.expect(reader, "key", "old")
		w.must(late())
		if !w.isReadLocally(reader, "key") {
			w.t.Error("the follower has stopped its local reads")
		}
	})
}

func TestReplicateStopsLocalReads(t *testing.T) {
	withReader(t, setup{}, func(w *world, _, reader, _ string) {
		w.must(w.replicate(w.t.Context(), "another", "value"))
		if w.isReadLocally(reader, "key") {
			w.t.Error("the follower still reads locally")
		}

		w.Stop(reader)
		w.Restart(reader)
		w.settle()
		<-time.After(time.Second)
		if w.isReadLocally(reader, "key") {
			w.t.Error("a restarted follower reads locally")
		}
	})
}
