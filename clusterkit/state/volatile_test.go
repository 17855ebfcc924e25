package state_test

import (
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// volatileCluster is like ThreeNodes, with data in memory.
func volatileCluster(t *testing.T) *topology.Map {
	t.Helper()
	return statetest.Apply(t, statetest.NewMap(1, 3),
		statetest.Volatile(statetest.Register("n1", "s1", 1), "a"), statetest.Volatile(statetest.Register("n2", "s2", 1), "a"), statetest.Volatile(statetest.Register("n3", "s3", 1), "a"),
		state.Plan{Term: statetest.Term, Desired: []state.PlannedNodes{{Partition: 0, Nodes: []string{"n1", "n2", "n3"}}}},
	)
}

// TestRestartLosesAVolatileStore restarts the primary while its session is
// open.
func TestRestartLosesAVolatileStore(t *testing.T) {
	m := volatileCluster(t)
	before := m.Partitions[0]
	m = statetest.Apply(t, m, statetest.Volatile(statetest.Register("n1", "s1", 2), "b"))
	p := m.Partitions[0]
	if _, ok := p.MemberOf("n1"); ok || p.Primary != "n2" || len(p.InSync) != 2 || p.Epoch != before.Epoch+1 || p.Began != before.Began {
		t.Fatalf("n1 came back without its data: %+v", p)
	}
	if n := m.Node("n1"); !n.Alive || n.Incarnation != 2 {
		t.Fatalf("n1 waits for the end of its own session: %+v", n)
	}
	if steps := state.NextMoves(m, state.Attendance{}); len(steps) != 1 || steps[0].Learner != "n1" {
		t.Fatalf("it does not copy anew: %+v", steps)
	}
	if next, verdict := state.Apply(statetest.Volatile(statetest.Register("n1", "another directory", 3), "c"), m, statetest.Term); next != m || verdict.Code != fault.CodeConflict {
		t.Fatalf("a process that may run beside n1 was answered with %+v", verdict)
	}
}

func TestPartitionBeginsAnewWhenAllItsProcessesAreGone(t *testing.T) {
	m := volatileCluster(t)
	before := m.Partitions[0]
	restart := func(id, dir string) {
		m = statetest.Apply(t, m, statetest.Volatile(statetest.Register(id, dir, 2), "b"))
	}
	m = statetest.Lose(m, t, "n1", "n2", "n3")
	restart("n1", "s1")
	restart("n2", "s2")
	waiting := m.Partitions[0]
	if waiting.Primary != "" && m.Node(waiting.Primary).Alive || len(waiting.InSync) != 1 || waiting.InSync[0].Node != "n3" || waiting.Began != before.Began {
		t.Fatalf("n3 may still run with all its data: %+v", waiting)
	}
	restart("n3", "s3")
	p := m.Partitions[0]
	if p.Primary != "n1" || len(p.InSync) != 3 || len(p.Members) != 3 || p.Epoch <= waiting.Epoch || p.Began != p.Version || !strings.Contains(p.Reason, "begins empty") {
		t.Fatalf("all data are gone: %+v", p)
	}
	for _, c := range p.InSync {
		if c.Incarnation == 1 || !m.Present(c) {
			t.Errorf("%+v is a copy of before", c)
		}
	}
}

// TestADataDirectoryIsWaitedFor checks that a partition waits for a node with a
// data directory, because its data may return. It does not matter how the other
// copies were stored.
func TestADataDirectoryIsWaitedFor(t *testing.T) {
	m := statetest.Apply(t, statetest.NewMap(1, 2), statetest.Register("n1", "s1", 1), statetest.Volatile(statetest.Register("n2", "s2", 1), "a"),
		state.Plan{Term: statetest.Term, Desired: []state.PlannedNodes{{Partition: 0, Nodes: []string{"n1", "n2"}}}})
	m = statetest.Apply(t, m, statetest.Volatile(statetest.Register("n2", "s2", 2), "b"))
	m = statetest.Lose(m, t, "n1")
	m = statetest.Apply(t, m, statetest.Register("n1", "new", 2), statetest.Volatile(statetest.Register("n2", "s2", 3), "c"))
	if p := m.Partitions[0]; p.Began != 1 || p.Primary != "" || len(p.InSync) != 1 || p.InSync[0].Store != "s1" {
		t.Fatalf("the disk of n1 may be found again: %+v", p)
	}
}

// TestPartitionBeginsAnewWhereThePlanSaysSo loses the data while none of the
// planned nodes is up.
func TestPartitionBeginsAnewWhereThePlanSaysSo(t *testing.T) {
	m := statetest.Apply(t, statetest.NewMap(1, 1), statetest.Volatile(statetest.Register("n1", "s1", 1), "a"), statetest.Volatile(statetest.Register("n2", "s2", 1), "a"),
		state.Plan{Term: statetest.Term, Desired: []state.PlannedNodes{{Partition: 0, Nodes: []string{"n1"}}}})
	m = statetest.Apply(t, statetest.Lose(m, t, "n2"), state.Plan{Term: statetest.Term, Desired: []state.PlannedNodes{{Partition: 0, Nodes: []string{"n2"}}}})
	m = statetest.Apply(t, m, statetest.Volatile(statetest.Register("n1", "s1", 2), "b"))
	if p := m.Partitions[0]; p.Primary != "" || p.Began != 1 {
		t.Fatalf("it began where it is not wanted: %+v", p)
	}
	m = statetest.Apply(t, m, state.Plan{Term: statetest.Term, Desired: []state.PlannedNodes{{Partition: 0, Nodes: []string{"n1"}}}})
	if p := m.Partitions[0]; p.Primary != "n1" || p.Began != p.Version {
		t.Fatalf("after the plan: %+v", p)
	}
}
