package scenarios

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// runWithSlowCopies runs a story on five nodes, where the copy of one partition takes four seconds.
func runWithSlowCopies(t *testing.T, story func(t *testing.T, w *world)) {
	t.Helper()
	config := partitions(16)
	config.Nodes = 5
	run(t, config, func(t *testing.T, w *world) {
		w.settle()
		w.setBlobs(16 * 4 * migration.MinBytesPerSecond / blobBytes)
		w.throttle(migration.MinBytesPerSecond)
		story(t, w)
	})
}

// keepingReplicas fails the test if the plan changes or a replica is discarded while do runs.
// It returns the IDs of the partitions that had additional replicas meanwhile.
func (w *world) keepingReplicas(do func()) (extended map[string]bool) {
	before := w.Map()
	extended = map[string]bool{}
	ctx, cancel := context.WithCancel(w.t.Context())
	var observer sync.WaitGroup
	defer observer.Wait()
	defer cancel()
	observer.Go(func() {
		for ; ctx.Err() == nil; <-time.After(20 * time.Millisecond) {
			for i, p := range w.Map().Partitions {
				was := before.Partitions[i]
				discarded := slices.ContainsFunc(was.Members, func(m clusterkit.Member) bool { return !p.IsMember(m) })
				if discarded || !slices.Equal(p.Desired, was.Desired) {
					w.t.Errorf("%s was planned on %v:\n%s", p.ID, was.Desired, w.Describe())
					return
				}
				if len(p.Members) > len(was.Members) {
					extended[p.ID] = true
				}
			}
		}
	})
	do()
	return extended
}

// cutBriefly cuts the links from a node to some others for five seconds.
func (w *world) cutBriefly(id string, others ...string) {
	for _, other := range others {
		w.Cut(id, other)
	}
	<-time.After(5 * time.Second)
	w.Heal()
}

func TestABriefFaultStartsNoRebalance(t *testing.T) {
	t.Parallel()
	need.FullSpeed(t)
	faults := map[string]func(w *world, leader string, f []string){
		"a follower loses two followers":     func(w *world, _ string, f []string) { w.cutBriefly(f[0], f[1], f[2]) },
		"a follower loses the leader too":    func(w *world, l string, f []string) { w.cutBriefly(f[0], l, f[1]) },
		"a follower keeps only the leader":   func(w *world, _ string, f []string) { w.cutBriefly(f[0], f[1:]...) },
		"the leader loses two followers":     func(w *world, l string, f []string) { w.cutBriefly(l, f[0], f[1]) },
		"two followers are cut off together": func(w *world, _ string, f []string) { w.Isolate(f[0], f[1]); w.cutBriefly(f[0]) },
	}
	for name, fault := range faults {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runWithSlowCopies(t, func(t *testing.T, w *world) {
				extended := w.keepingReplicas(func() {
					w.underLoad(func() { fault(w, w.Leader(), w.others(w.Leader())) })
					await.Within(t, 10*time.Second, "a healthy cluster", w.CheckHealthy)
				})
				if len(extended) > 0 {
					t.Errorf("copies of %v have started", extended)
				}
			})
		})
	}
}

// The probation doubles with each cut, and would soon last longer than ReReplicationDelay.
func TestRepeatedCutsLeaveTheClusterReadyForAnotherFault(t *testing.T) {
	t.Parallel()
	need.FullSpeed(t)
	runWithSlowCopies(t, func(_ *testing.T, w *world) {
		followers := w.others(w.Leader())
		w.keepingReplicas(func() {
			for range 6 {
				w.settle()
				w.cutBriefly(followers[0], followers[1], followers[2])
			}
			<-time.After(3 * time.Second)
			w.Isolate(followers[3])
			<-time.After(2 * time.Second)
			w.awaitService(5*time.Second, 4)
			w.Heal()
			w.settle()
		})
	})
}

func TestOnlyPartitionsBelowMinInSyncAreCopiedBeforeTheDelayEnds(t *testing.T) {
	t.Parallel()
	need.FullSpeed(t)
	runWithSlowCopies(t, func(t *testing.T, w *world) {
		w.throttle(0)
		lost := w.Map().Partitions[0].Desired[:2]
		extended := w.keepingReplicas(func() {
			w.PowerOff(lost...)
			w.awaitService(12*time.Second, 3)
			w.setAll("key", "without two nodes")
			w.KillAndRestart(lost...)
			w.settle()
		})
		for _, p := range w.Map().Partitions {
			lostBoth := slices.Contains(p.Desired, lost[0]) && slices.Contains(p.Desired, lost[1])
			if extended[p.ID] != lostBoth {
				t.Errorf("%s is on %v, and was copied without %v: %t", p.ID, p.Desired, lost, extended[p.ID])
			}
		}
		w.wantAll("key", "without two nodes")
		w.verify()
	})
}

// A replica that is moving away is still needed until its successor is in sync.
func TestABriefFaultDuringADrainDiscardsNoReplica(t *testing.T) {
	t.Parallel()
	need.FullSpeed(t)
	runWithSlowCopies(t, func(t *testing.T, w *world) {
		drained := w.others(w.Leader())[0]
		must(t, "drain", w.operator().Drain(t.Context(), drained))
		w.Isolate(drained)
		w.awaitOneDown()
		w.awaitService(3*time.Second, 4)
		for _, p := range w.Map().Partitions {
			if len(p.InSync) < 3 && len(p.Members) < 4 {
				t.Fatalf("%s has lost its replica on %s:\n%s", p.ID, drained, w.Describe())
			}
		}
		w.Heal()
		w.throttle(0)
		w.settle()
		w.verify()
	})
}
