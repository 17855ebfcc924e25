package db_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

func TestARestartedNodeIsReadyOnlyWithItsData(t *testing.T) {
	for _, s := range []setup{{}, {prepare: withoutDB}} {
		s.volatile, s.partitions = true, 12
		inWorld(t, s, func(w *world) {
			w.Kill("node-2")
			w.Restart("node-2")
			if s.prepare == nil {
				w.must(w.Node("node-2").Ready(w.t.Context()))
			} else {
				w.awaitReadyz("node-2")
			}
			if count := w.inSyncOn("node-2"); count != 12 {
				w.t.Errorf("it is ready with %d partitions", count)
			}
		})
	}
}

// stopInTime stops a node with the ten seconds of Stop.
func (w *world) stopInTime(ids ...string) {
	var stops errgroup.Group
	for _, id := range ids {
		stops.Go(w.Node(id).Stop)
	}
	w.must(stops.Wait())
	for _, id := range ids {
		w.Stop(id)
	}
}

func TestAHastyRollingRestartLosesNothingInMemory(t *testing.T) {
	for _, replicas := range []int{1, 3} {
		inWorld(t, setup{volatile: true, partitions: 6, replicas: replicas}, func(w *world) {
			w.fill(40)
			w.must(w.Node("node-1").PauseMoves(w.t.Context()))
			for _, id := range w.IDs() {
				w.stopInTime(id)
				w.Eventually("the lease", w.Restart(id).HoldsLease)
			}
			w.awaitReadyz("node-3")
			w.must(w.Node("node-1").ResumeMoves(w.t.Context()))
			w.settle()
			w.expectFilled(40)
			if strings.Contains(w.log.String(), "data loss") {
				w.t.Error("a loss was reported")
			}
		})
	}
}

func TestAllReplicasOfAPartitionStopTogether(t *testing.T) {
	inWorld(t, setup{volatile: true, nodes: 5, replicas: 2}, func(w *world) {
		w.fill(10)
		w.stopInTime(w.Map().Partitions[0].Desired...)
		w.expectFilled(10)
	})
}

func TestAWholeClusterRestartsAndReportsItsLoss(t *testing.T) {
	inWorld(t, setup{volatile: true, partitions: 3}, func(w *world) {
		for _, stops := range [][][]string{{{"node-1"}, {"node-2"}, {"node-3"}}, {w.IDs()}} {
			w.fill(10)
			for _, together := range stops {
				w.stopInTime(together...)
			}
			w.Restart("node-1") // it has no quorum yet
			for _, id := range []string{"node-2", "node-3"} {
				w.Restart(id)
				w.awaitReadyz(id)
			}
			w.settle()
			w.expect("node-1", keyOf(0), "")
			const warning = "data loss: partition-0, partition-1, partition-2 restarted empty"
			if !strings.Contains(w.fromAll("/health/detailed"), warning) || !strings.Contains(w.log.String(), warning) ||
				!strings.Contains(w.fromAll("/metrics"), "clusterkit_lost_partitions_total 3") {
				w.t.Errorf("the loss is not reported: %s", w.fromAll("/health/detailed"))
			}
		}
	})
}

func TestAPartitionThatRestartsEmptyKeepsNoHalfCopy(t *testing.T) {
	inWorld(t, setup{volatile: true}, func(w *world) {
		primary, second, third := w.roles()
		w.must(w.put(primary, "early", "value"))
		w.disk(second).set(diskFault{torn: true})
		w.disk(third).set(diskFault{full: true})
		w.fill(200)
		err := w.Node(primary).Stop()
		w.Stop(primary)
		if !strings.Contains(fmt.Sprint(err), "data loss") || !strings.Contains(w.log.String(), "stops with the last replica") {
			w.t.Error("the stop has not reported its loss")
		}
		w.setDisks(diskFault{})
		w.Restart(primary)
		w.settle()
		if held := w.disk(second).items(only); slices.ContainsFunc(held, func(i clusterkit.Item) bool { return !i.Deleted }) {
			w.t.Errorf("%d items are left", len(held))
		}
		w.expectSaved(third, "early")
	})
}

func TestAStoppingNodeDoesNotRelyOnOneThatHasJustCrashed(t *testing.T) {
	inWorld(t, setup{volatile: true, nodes: 5, replicas: 2}, func(w *world) {
		w.fill(10)
		planned := w.Map().Partitions[0].Desired
		w.Kill(planned[1])
		w.stopInTime(planned[0])
		w.expectFilled(10)
	})
}

// Partitions without a source take all copy slots of a node, so it cannot copy the others either.
func TestALargerClusterStartsNodeByNode(t *testing.T) {
	need.FullSpeed(t)
	inWorld(t, setup{volatile: true, nodes: 5, partitions: 96}, func(w *world) {
		for _, id := range slices.Backward(w.IDs()[1:4]) {
			w.stopInTime(id)
		}
		w.stopInTime("node-1", "node-5")
		for i, id := range w.IDs() {
			w.Restart(id)
			if i >= 2 {
				w.awaitReadyz(id)
			}
		}
		w.settle()
	})
}

func TestTheHandoverOfALastReplicaIgnoresTheThrottle(t *testing.T) {
	inWorld(t, setup{volatile: true, replicas: 1}, func(w *world) {
		value := strings.Repeat("x", 1<<20)
		w.must(w.put("node-1", "key", value))
		w.slowCopies()
		began := time.Now()
		w.stopInTime(w.WaitPrimary("key"))
		// Stop waits up to a minute for a copy, so only its duration shows the throttle.
		if took := time.Since(began); took > 10*time.Second {
			w.t.Errorf("the stop took %v of virtual time, as if the throttle applied", took)
		}
		w.expect(w.Nodes()[0].GetMyNodeID(), "key", value)
	})
}

func (w *world) slowCopies() {
	w.must(w.Node("node-1").SetMetadata(w.t.Context(), migration.OverrideKey, `{"bytes_per_second":65536}`))
}

func TestAThousandClientsOutlastTheReplacementOfAllNodes(t *testing.T) {
	need.FullSpeed(t)
	inWorld(t, setup{partitions: 4, minInSync: 2, dropsTombstones: true}, func(w *world) {
		w.fill(20_000)
		w.slowCopies()
		for _, id := range []string{"node-4", "node-5", "node-6"} {
			w.Add(id)
		}
		w.WaitReady()
		var acknowledged, unknown atomic.Int32
		var clients sync.WaitGroup
		for client := range 1000 {
			clients.Go(func() {
				for range 4 {
					err := w.db("node-4").Update(w.t.Context(), fmt.Sprint("counter-", client%50), appendMark)
					if err == nil {
						acknowledged.Add(1)
					} else if errors.Is(err, clusterkit.ErrUnknown) {
						unknown.Add(1)
					}
					<-time.After(time.Duration(client) * 5 * time.Millisecond)
				}
			})
		}
		w.Isolate("node-2")
		<-time.After(2 * time.Second)
		w.Heal()
		w.WaitReady()
		for _, id := range []string{"node-1", "node-2", "node-3"} {
			w.Eventually("the decommission", func() bool {
				return w.Map().Node(id) == nil || w.Node("node-4").Decommission(w.t.Context(), id) == nil
			})
			w.Stop(id)
		}
		clients.Wait()
		w.settle()
		w.expectFilled(20_000)
		var marks int32
		for counter := range 50 {
			marks += int32(len(w.get("node-5", fmt.Sprint("counter-", counter))))
		}
		if acknowledged.Load() < 3000 || marks < acknowledged.Load() || marks > acknowledged.Load()+unknown.Load() {
			w.t.Errorf("%d marks after %d acknowledged and %d unknown updates", marks, acknowledged.Load(), unknown.Load())
		}
	})
}
