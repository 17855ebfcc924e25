package scenarios

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// freeWhenLow is below the low watermark, and still enough for writes and copies.
const freeWhenLow = 600 << 20

// Within these times, a node would begin to shed replicas, or to get them back.
const (
	secondsToShed   = 15
	secondsToReturn = 35
)

func (w *world) plans() (plans []string) {
	for _, p := range w.Map().Partitions {
		plans = append(plans, strings.Join(p.Desired, " "))
	}
	return plans
}

// awaitNoReplicas waits until a node has shed all its replicas. It must, because the free space of a
// simulated disk does not grow.
func (w *world) awaitNoReplicas(id string) {
	w.t.Helper()
	w.Eventually(id+" to shed its replicas", func() bool {
		return !slices.ContainsFunc(w.Map().Partitions, func(p clusterkit.Partition) bool {
			_, isMember := p.MemberOf(id)
			return isMember
		})
	})
	w.settle()
}

// wantNoMoves fails the test if a plan changes during a fault, or for some seconds after it.
func (w *world) wantNoMoves(seconds int, fault func()) {
	w.t.Helper()
	before := w.plans()
	fault()
	for range seconds {
		if now := w.plans(); !slices.Equal(now, before) {
			w.t.Fatalf("the plan has changed from %q to %q", before, now)
		}
		<-time.After(time.Second)
	}
}

func TestLowDiskShedsItsReplicasAndGetsThemBack(t *testing.T) {
	t.Parallel()
	need.FullSpeed(t)
	config := blobCluster()
	config.Nodes = 4
	run(t, config, func(t *testing.T, w *world) {
		w.settle()
		w.setBlobs(blobs)
		balanced := w.plans()
		low := w.Leader()
		w.Disk(low).SetFree(freeWhenLow)
		<-time.After(9 * time.Second) // the node sheds after ten
		w.underLoad(func() { w.awaitNoReplicas(low) })
		w.awaitWarning(low+" lacks the disk space for 3 of its replicas", true)

		w.wantNoMoves(secondsToReturn, func() {
			w.Disk(low).SetFree(700 << 20) // above the low watermark, and below the ample one
			w.KillAndRestart(w.Leader())
			w.KillAndRestart(w.IDs()...)
			w.settle()
		})
		if plan, err := w.operator().DryRun(clusterkit.Changes{}); err != nil || plan.Copies > 0 {
			t.Errorf("a dry run predicts %+v, %v", plan, err)
		}

		w.Disk(low).SetFree(0)
		w.Eventually("the balance to return", func() bool { return slices.Equal(w.plans(), balanced) })
		w.settle()
		w.awaitWarning("disk space", false)
		w.verify()
		w.wantBlobs(blobs)
	})
}

func TestFullDiskShedsToANewNode(t *testing.T) {
	t.Parallel()
	need.Time(t)
	run(t, blobCluster(), func(t *testing.T, w *world) {
		w.settle()
		w.setBlobs(blobs)
		w.wantNoMoves(secondsToShed, func() { w.Disk("node-2").SetFree(freeForNothing) })
		key := "key"
		for w.WaitPrimary(key) == "node-2" {
			key += "+"
		}
		_, err := w.kv.Set(t.Context(), key, blob(0))
		must(t, "a write without node-2", err)
		if inSync := w.Map().Partitions[w.partitionIndex(key)].InSync; len(inSync) == 3 {
			t.Fatalf("the full disk is still in sync: %v", inSync)
		}

		w.Add(newcomer)
		w.awaitNoReplicas("node-2")
		w.setAll("key", "value")
		w.verify()
		w.wantBlobs(blobs)
	})
}

func TestDisksThatFillTogetherMoveNothing(t *testing.T) {
	t.Parallel()
	need.Time(t)
	config := partitions(4)
	config.Nodes = 4
	run(t, config, func(_ *testing.T, w *world) {
		w.settle()
		w.wantNoMoves(secondsToShed, func() { w.fillDisks(freeForRewrites) })
		w.awaitWarning("no other node has room", true)
	})
}
