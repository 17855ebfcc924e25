package db_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

func TestRepeatedCrashesLoseNothingInMemory(t *testing.T) {
	for _, replicas := range []int{2, 3} {
		inWorld(t, setup{volatile: true, partitions: 8, replicas: replicas}, func(w *world) {
			w.fill(64)
			for _, id := range []string{"node-1", "node-2", "node-1", "node-2", "node-3"} {
				w.Kill(id)
				w.Restart(id)
				w.awaitReadyz(id)
			}
			w.expectFilled(64)
		})
	}
}

// A supervisor restarts a program that is not ready in time, so the node cannot wait for the end of its probation.
func TestANodeOnProbationGetsItsDataBackAtOnce(t *testing.T) {
	inWorld(t, setup{volatile: true, partitions: 4}, func(w *world) {
		w.fill(64)
		for range 4 {
			w.Kill("node-3")
			w.WaitFor("the end of its session", func(m *clusterkit.Map) bool { return !m.Node("node-3").Alive })
			ctx, cancel := context.WithTimeout(w.t.Context(), 4*time.Second)
			w.must(w.Restart("node-3").Ready(ctx))
			cancel()
			held := 0
			for _, items := range w.disk("node-3").copyFile().partitions {
				held += len(items)
			}
			if held != 64 {
				w.t.Errorf("the node is ready with %d of 64 items", held)
			}
		}
		if slow := w.Node("node-1").SlowNodes(); !slices.Equal(slow, []string{"node-3"}) {
			w.t.Errorf("the degraded nodes are %v", slow)
		}
	})
}

func TestProbationLeavesTwoReplicasInSync(t *testing.T) {
	inWorld(t, setup{partitions: 4}, func(w *world) {
		for _, id := range slices.Repeat([]string{"node-1", "node-2"}, 3) {
			w.Kill(id)
			w.Restart(id)
			w.awaitReadyz(id)
		}
		_, err := w.slowestWrite("node-3", 2*time.Second)
		w.must(err)
		m := w.Node("node-3").Map()
		for _, p := range m.Partitions {
			if inSync := topology.LiveInSync(m, &p); inSync < 2 {
				w.t.Errorf("%s has %d in-sync replica, and the degraded nodes are %v", p.ID, inSync, w.Node("node-3").SlowNodes())
			}
		}
	})
}

func TestANewNodeIsReadyOnlyWithTheReplicasThatTheClusterLacks(t *testing.T) {
	inWorld(t, setup{volatile: true, nodes: 1, partitions: 12}, func(w *world) {
		w.fill(64)
		for _, id := range []string{"node-2", "node-3"} {
			w.Add(id)
			w.awaitReadyz(id)
			if count := w.inSyncOn(id); count != 12 {
				w.t.Errorf("%s is ready with %d partitions", id, count)
			}
		}
		w.must(w.Node("node-1").PauseMoves(w.t.Context()))
		w.Add("node-4")
		w.awaitReadyz("node-4")
	})
}
