package state_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// mustRefuse applies a command that must be refused. The reason must contain
// the given text.
func mustRefuse(t testing.TB, m *topology.Map, c state.Command, reason string) {
	t.Helper()
	next, verdict := state.Apply(c, m, statetest.Term)
	if err := verdict.Err(); !errors.Is(err, fault.ErrRefused) || !strings.Contains(err.Error(), reason) {
		t.Errorf("%T %+v: got %v, want a refusal with %q", c, c, err, reason)
	}
	if next != m {
		t.Errorf("%T %+v was refused and changed the map", c, c)
	}
}

func TestDrainEmptiesANodeAndRemoveEndsIt(t *testing.T) {
	m := statetest.Settle(t, statetest.FourNodes(t))
	if state.CopiesOn(m, "n2") == 0 {
		t.Fatal("n2 has no copies to begin with")
	}
	mustRefuse(t, m, state.Remove{Node: "n2"}, "drain it first")
	m = statetest.Apply(t, m, state.Drain{Node: "n2", Drain: true})
	if again := statetest.Apply(t, m, state.Drain{Node: "n2", Drain: true}); again != m {
		t.Error("a repeated drain changes the map")
	}
	m = statetest.Settle(t, m)
	if got := state.CopiesOn(m, "n2"); got != 0 {
		t.Fatalf("%d copies are left on the drained node", got)
	}
	if m = statetest.Apply(t, m, statetest.Register("n2", "s2", 2)); !m.Node("n2").Draining {
		t.Error("a restart ends the drain")
	}
	back := statetest.Settle(t, statetest.Apply(t, m, state.Drain{Node: "n2"}))
	if got := state.CopiesOn(back, "n2"); got != 3 {
		t.Errorf("after the drain n2 has %d of 12 copies on 4 nodes", got)
	}

	m = statetest.Apply(t, m, state.Remove{Node: "n2"})
	if m.Node("n2") != nil || !slices.Contains(m.Removed, topology.RemovedNode{ID: "n2", RaftID: "n2/s2", Incarnation: 2}) {
		t.Fatalf("n2 is still there: %+v", m.Nodes)
	}
	if again := statetest.Apply(t, m, state.Remove{Node: "n2"}); again != m {
		t.Error("a repeated removal changes the map")
	}
	if _, verdict := state.Apply(statetest.Register("n2", "s2", 3), m, statetest.Term); !errors.Is(verdict.Err(), fault.ErrJoinRefused) {
		t.Errorf("a removed node comes back: %v", verdict)
	}
	if _, verdict := state.Apply(statetest.Register("n2", "new", 2), m, statetest.Term); verdict.Code != fault.CodeIncarnation {
		t.Errorf("the number of an earlier session is used again: %+v", verdict)
	}
	// While a node replays the log, it sees the entry of its predecessor.
	again := statetest.Register("n2", "new", 3)
	again.Node.Draining, again.Node.Stopping = true, true
	if n := statetest.Apply(t, m, again).Node("n2"); n.Draining || n.Stopping {
		t.Errorf("a new node under the old ID begins as %+v", n)
	}
}

// TestALateOrderSparesTheNextNodeOfTheID repeats a command for a node that was
// removed. Another node has joined under the same ID, and must not be affected.
func TestALateOrderSparesTheNextNodeOfTheID(t *testing.T) {
	m := statetest.Apply(t, statetest.Settle(t, statetest.FourNodes(t)), state.Drain{Node: "n2", RaftID: "n2/s2", Drain: true})
	m = statetest.Apply(t, statetest.Settle(t, m), state.Remove{Node: "n2", RaftID: "n2/s2"})
	for _, id := range []string{"", "n2/s2", "n2/"} {
		mustRefuse(t, m, state.Drain{Node: "n2", RaftID: id, Drain: true}, "no such node")
		if again := statetest.Apply(t, m, state.Remove{Node: "n2", RaftID: id}); again != m {
			t.Errorf("the removal of %q is made twice", id)
		}
	}
	m = statetest.Apply(t, m, statetest.Register("n2", "new", 3))
	for _, id := range []string{"n2/s2", "n2/"} {
		if next, verdict := state.Apply(state.Drain{Node: "n2", RaftID: id, Drain: true}, m, statetest.Term); next != m || !errors.Is(verdict.Err(), fault.ErrStale) {
			t.Errorf("a drain of %s: %+v", id, verdict)
		}
	}
	if again := statetest.Apply(t, m, state.Remove{Node: "n2", RaftID: "n2/s2"}); again != m {
		t.Error("a late removal changes the map")
	}
	if next, verdict := state.Apply(state.Remove{Node: "n2", RaftID: "n2/never"}, m, statetest.Term); next != m || !errors.Is(verdict.Err(), fault.ErrStale) {
		t.Errorf("the removal of a node that never was: %+v", verdict)
	}
	if m = statetest.Apply(t, m, state.Drain{Node: "n2", RaftID: "n2/new", Drain: true}); !m.Node("n2").Draining {
		t.Error("the present node is not drained")
	}
}

func TestDrainIsRefusedWhereCopiesWouldBeMissing(t *testing.T) {
	m := statetest.Settle(t, statetest.FourNodes(t))
	mustRefuse(t, m, state.Drain{Node: "n9", Drain: true}, `no such node: "n9"`)
	m = statetest.Apply(t, m, state.Drain{Node: "n1", Drain: true})
	mustRefuse(t, m, state.Drain{Node: "n2", Drain: true}, "without n2 there are only 2: add a node first")
	dead := statetest.Lose(statetest.Settle(t, statetest.FourNodes(t)), t, "n1")
	mustRefuse(t, dead, state.Drain{Node: "n2", Drain: true}, "without n2 there are only 2")
}

func TestRemoveOfADeadNodeReplacesItsCopies(t *testing.T) {
	m := statetest.Lose(statetest.Settle(t, statetest.FourNodes(t)), t, "n1")
	m = statetest.Settle(t, statetest.Apply(t, m, state.Remove{Node: "n1"}))
	for i := range m.Partitions {
		if p := &m.Partitions[i]; len(p.InSync) != 3 || !topology.Settled(m, p) {
			t.Errorf("not whole again: %+v", p)
		}
	}
}

func TestTheLastCompleteCopyIsNotRemoved(t *testing.T) {
	m := statetest.Apply(t, statetest.NewMap(1, 1), statetest.Register("n1", "s1", 1), statetest.Register("n2", "s2", 1),
		state.Plan{Term: statetest.Term, Desired: []state.PlannedNodes{{Partition: 0, Nodes: []string{"n1"}}}})
	m = statetest.Lose(m, t, "n1")
	mustRefuse(t, m, state.Remove{Node: "n1"}, "the last complete copy of partition-0")

	mustRefuse(t, m, state.AcceptDataLoss{Partition: 0, Epoch: 1, Node: "n1"}, "n1 is down")
	if _, verdict := state.Apply(state.AcceptDataLoss{Partition: 0, Epoch: 9, Node: "n2"}, m, statetest.Term); !errors.Is(verdict.Err(), fault.ErrStale) {
		t.Errorf("another epoch: %v", verdict)
	}
	m = statetest.Apply(t, m, state.AcceptDataLoss{Partition: 0, Epoch: 1, Node: "n2"})
	p := &m.Partitions[0]
	if p.Primary != "n2" || p.Epoch != 2 || p.Forced != 1 || !strings.Contains(p.Reason, "may be lost") {
		t.Errorf("after the force: %+v", p)
	}
	if old, _ := p.MemberOf("n1"); p.IsInSync(old) || old.Incarnation == 1 {
		t.Errorf("the old copy still counts: %+v", p)
	}
	mustRefuse(t, m, state.AcceptDataLoss{Partition: 0, Epoch: 2, Node: "n2"}, "no data needs to be lost")
	statetest.Apply(t, m, state.Remove{Node: "n1"})
}

func TestWeightsAndZonesReachThePlan(t *testing.T) {
	zoned := func(id, store, zone string, weight int) state.Register {
		c := statetest.Register(id, store, 1)
		c.Node.Zone, c.Node.Weight = zone, weight
		return c
	}
	m := statetest.Settle(t, statetest.Apply(t, statetest.NewMap(12, 2), zoned("n1", "s1", "a", 1), zoned("n2", "s2", "a", 1), zoned("n3", "s3", "b", 0), zoned("n4", "s4", "b", 1)))
	for i := range m.Partitions {
		zones := make(map[string]bool)
		for _, c := range m.Partitions[i].InSync {
			zones[m.Node(c.Node).Zone] = true
		}
		if len(zones) != 2 {
			t.Errorf("both copies are in one zone: %+v", m.Partitions[i])
		}
	}
	mustRefuse(t, m, state.SetWeight{Node: "n4", Weight: 0}, "out of range")
	m = statetest.Settle(t, statetest.Apply(t, m, state.SetWeight{Node: "n4", Weight: 3}))
	if n3, n4 := state.CopiesOn(m, "n3"), state.CopiesOn(m, "n4"); n4 != 3*n3 {
		t.Errorf("of weights 1 and 3, n3 has %d copies and n4 %d", n3, n4)
	}
	if m = statetest.Apply(t, m, statetest.Register("n4", "s4", 2)); m.Node("n4").Weight != 3 {
		t.Errorf("a restart changes the weight to %d", m.Node("n4").Weight)
	}
}
