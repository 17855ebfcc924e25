package db_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
)

func TestAFailingNodeLeavesFailsNoWriteAndReturns(t *testing.T) {
	for text, fault := range map[string]diskFault{"no space left": {full: true}, "does not": {hangs: true}} {
		t.Run(text, func(t *testing.T) {
			inWorld(t, setup{partitions: 6}, func(w *world) {
				w.disk("node-2").set(fault)
				stop := w.keepWriting("node-1")
				<-time.After(10 * time.Second)
				if count := w.inSyncOn("node-2"); count > 0 {
					w.t.Errorf("it is still in sync for %d partitions", count)
				}
				w.expectReported("node-2", text)
				w.setDisks(diskFault{})
				w.WaitHealthy()
				stop()
				w.settle()
				if health := w.fromAll("/health/detailed"); strings.Contains(health, "is failing") {
					w.t.Errorf("the warning has stayed: %s", health)
				}
			})
		})
	}
}

func TestAnEvictedReplicaCostsLaterWritesNothing(t *testing.T) {
	inWorld(t, setup{}, func(w *world) {
		primary, second, _ := w.roles()
		w.disk(second).set(diskFault{full: true})
		w.must(w.put(primary, "key", "first"))
		began := time.Now()
		w.must(w.put(primary, "key", "second"))
		if took := time.Since(began); took > 10*time.Millisecond {
			w.t.Errorf("the next write took %s", took)
		}
	})
}

func TestAPrimaryThatCannotReadStepsDown(t *testing.T) {
	inWorld(t, setup{}, func(w *world) {
		primary, second, _ := w.roles()
		w.fill(1)
		w.disk(primary).set(diskFault{unreadable: true})
		w.must(w.db(second).Update(w.t.Context(), keyOf(0), appendMark))
		w.expect(primary, keyOf(0), keyOf(0)+"|")
		w.expectReported(primary, "input/output error")
	})
}

func TestAHangingReadCostsOneTimeoutForAllPartitions(t *testing.T) {
	inWorld(t, setup{partitions: 9}, func(w *world) {
		w.fill(50)
		w.disk("node-2").set(diskFault{readHangs: true})
		began := time.Now()
		w.expectFilled(50)
		if took := time.Since(began); took > 10*time.Second {
			w.t.Errorf("the reads took %s", took)
		}
		w.expectReported("node-2", "Storage.Read does not return")
	})
}

func TestAJoiningNodeWithABrokenStorageFailsNoWrite(t *testing.T) {
	prepare := func(w *world, ck *clusterkit.ClusterKit, _ *clusterkit.Storage) bool {
		w.diskOf(ck.StoreID()).set(diskFault{full: ck.GetMyNodeID() == "node-4"})
		return true
	}
	// With more partitions, the node counts as degraded, and no longer tries to catch up.
	for partitions, reason := range map[int]string{
		2: "after this failure: node-4: Storage.Store: no space left",
		4: `has enough other replicas: its storage fails with \"Storage.Store: no space left`,
	} {
		inWorld(t, setup{partitions: partitions, minInSync: 3, reReplicationDelay: time.Minute, prepare: prepare}, func(w *world) {
			stop := w.keepWriting("node-1")
			w.Add("node-4")
			<-time.After(6 * time.Second)
			w.expectReported("node-4", "no space left")
			w.Eventually("the reason of the waiting copy", func() bool {
				return strings.Contains(w.fromAll("/moves"), reason)
			})
			w.setDisks(diskFault{})
			w.WaitHealthy()
			stop()
			w.settle()
		})
	}
}

func TestNoWriteIsAcknowledgedBelowMinInSync(t *testing.T) {
	inWorld(t, setup{minInSync: 3}, func(w *world) {
		primary, second, third := w.roles()
		w.fill(1)
		w.disk(third).set(diskFault{full: true})
		w.fails(w.put(second, "key", "first"), clusterkit.ErrUnknown, "no space left")
		w.fails(w.put(second, "key", "second"), clusterkit.ErrUnavailable, "no space left")
		w.expectFilled(1)
		w.must(w.CheckHealthy())
		w.setDisks(diskFault{})
		w.expect(second, "key", "first")
		w.settle()

		w.disk(third).set(diskFault{hangs: true})
		write := background(func() error { return w.put(primary, "key", "third") })
		<-time.After(10 * time.Millisecond)
		w.Stop(third)
		w.fails(write(), clusterkit.ErrUnknown, "MinInSync is 3")
		w.fails(w.put(second, "key", "fourth"), clusterkit.ErrUnavailable, "needs 3 in-sync replicas, and has 2")
		w.expect(second, "key", "third")
	})
}

func TestAReturningNodeRelievesAFailingOne(t *testing.T) {
	inWorld(t, setup{minInSync: 2}, func(w *world) {
		primary, second, third := w.roles()
		w.Stop(third)
		w.disk(second).set(diskFault{full: true})
		w.fails(w.put(primary, "key", "first"), clusterkit.ErrUnknown, "no space left")
		w.Restart(third)
		w.must(w.put(primary, "key", "second"))
		w.expectEqual(allKeys)
	})
}

func TestAPartlyWrittenCallHasAnUnknownOutcome(t *testing.T) {
	inWorld(t, setup{partitions: 3, replicas: 1}, func(w *world) {
		w.Kill("node-3")
		var items []clusterkit.Item
		for i := range 30 {
			items = append(items, clusterkit.Item{Key: keyOf(i)})
		}
		w.fails(w.db("node-1").Write(w.t.Context(), items...), clusterkit.ErrUnknown, "only some")
	})
}

func TestReplicateOutlastsItsCallerReportsFailuresAndHonoursMinInSync(t *testing.T) {
	inWorld(t, setup{minInSync: 3, prepare: withoutDB}, func(w *world) {
		_, _, third := w.roles()
		w.disk(third).set(diskFault{delay: 250 * time.Millisecond})
		ctx, cancel := context.WithTimeout(w.t.Context(), 100*time.Millisecond)
		defer cancel()
		w.must(w.replicate(ctx, "key", "first"))
		w.expectEqual(allKeys)

		w.disk(third).set(diskFault{full: true})
		w.fails(w.replicate(w.t.Context(), "key", "second"), clusterkit.ErrUnknown, "no space left")
		w.expectReported(third, "no space left")

		w.Stop(third)
		w.fails(w.replicate(w.t.Context(), "key", "third"), clusterkit.ErrUnavailable, "needs 3 in-sync replicas")
	})
}

func TestALearnerThatLacksADeletionStaysOutWhileTheKeyIsDirty(t *testing.T) {
	inWorld(t, setup{minInSync: 2, dropsTombstones: true}, func(w *world) {
		primary, second, third := w.roles()
		deletion := clusterkit.Item{Key: keyOf(0), Deleted: true}
		w.fill(1)
		w.disk(third).set(diskFault{full: true})
		w.must(w.db(primary).Write(w.t.Context(), deletion))
		w.disk(second).set(diskFault{full: true})
		w.fails(w.db(primary).Write(w.t.Context(), deletion, clusterkit.Item{Key: "other"}), clusterkit.ErrUnknown, "no space left")
		for range 200 {
			// The copier has nothing to store, so only the comparison can stop this node.
			w.disk(third).put(only, w.disk(primary).items(only)...)
			<-time.After(20 * time.Millisecond)
			if w.inSyncOn(third) > 0 {
				w.t.Fatalf("it is in sync with %v", w.disk(third).items(only))
			}
		}
		w.setDisks(diskFault{})
		w.settle()
	})
}

// Such a node never subscribes, so a primary that left it out of writes would not notice its copy.
func TestANodeWithoutADBNeverJoinsWithMissingWrites(t *testing.T) {
	prepare := func(w *world, ck *clusterkit.ClusterKit, _ *clusterkit.Storage) bool {
		if ck.Returning() {
			w.diskOf(ck.StoreID()).set(diskFault{lag: 2 * time.Second})
		}
		return !ck.Returning()
	}
	inWorld(t, setup{prepare: prepare}, func(w *world) {
		primary, second, _ := w.roles()
		w.disk(second).set(diskFault{full: true})
		w.must(w.put(primary, "key", "old"))
		w.Stop(second)
		w.Restart(second)
		w.Eventually("its copy", func() bool { return len(w.disk(second).items(only)) > 0 })
		w.fails(w.put(primary, "key", "new"), clusterkit.ErrUnknown, "call NewDB on all")
	})
}
