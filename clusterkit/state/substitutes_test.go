package state_test

import (
	"slices"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/placement"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// sixNodes returns a map with one partition on n1, n2 and n3.
func sixNodes(t *testing.T) *topology.Map {
	return statetest.Apply(t, statetest.ThreeNodes(t),
		statetest.Register("n4", "s4", 1), statetest.Register("n5", "s5", 1), statetest.Register("n6", "s6", 1))
}

// substitute takes the steps of a leader that has seen the map for long enough. No copy completes.
func substitute(t *testing.T, m *topology.Map) *topology.Map {
	t.Helper()
	var shortages state.Shortages
	if steps := slices.Concat(shortages.Substitutes(m, 0), shortages.Substitutes(m, state.SubstituteAfter-1)); len(steps) > 0 {
		t.Fatalf("substitutes too early: %+v", steps)
	}
	for range 10 {
		steps := slices.Concat(shortages.Substitutes(m, state.SubstituteAfter), state.NextMoves(m, state.Attendance{}))
		if len(steps) == 0 {
			return m
		}
		m = statetest.Apply(t, m, state.Move{Term: statetest.Term, Steps: steps})
	}
	t.Fatal("the steps do not end")
	return nil
}

func wantMembers(t *testing.T, m *topology.Map, want ...string) {
	t.Helper()
	var got []string
	for _, member := range m.Partitions[0].Members {
		got = append(got, member.Node)
	}
	if !slices.Equal(got, want) {
		t.Fatalf("the members are %v, want %v", got, want)
	}
}

func TestSubstitutesLastWhileThePlannedNodesAreDown(t *testing.T) {
	m := substitute(t, statetest.Lose(sixNodes(t), t, "n2"))
	wantMembers(t, m, "n1", "n2", "n3")

	m = substitute(t, statetest.Lose(m, t, "n3"))
	wantMembers(t, m, "n1", "n2", "n3", "n4", "n5")
	running := slices.DeleteFunc(m.Moves(), func(move topology.Move) bool { return move.Waiting != "" })
	if len(running) != 2 || running[0].Kind != placement.StepCopy || running[1].Kind != placement.StepCopy {
		t.Errorf("the moves in progress are %+v, want two copies", running)
	}

	m = statetest.Apply(t, m, statetest.Register("n2", "s2", 2), statetest.Register("n3", "s3", 2))
	wantMembers(t, substitute(t, m), "n1", "n2", "n3")
}

func TestThePlanAfterTheDelayKeepsTheSubstitutes(t *testing.T) {
	m := statetest.Apply(t, sixNodes(t), state.Drain{Node: "n4", Drain: true})
	m = substitute(t, statetest.Lose(m, t, "n2", "n3"))
	m = statetest.Apply(t, m, state.Drain{Node: "n4"})
	wantMembers(t, statetest.Settle(t, m), "n1", "n5", "n6")
}

func TestAPartitionThatAcceptsNoWritesWaitsForNoDeadNode(t *testing.T) {
	move := state.PlannedNodes{Nodes: []string{"n1", "n4", "n5"}}
	m := statetest.Apply(t, sixNodes(t), state.Plan{Term: statetest.Term, Desired: []state.PlannedNodes{move}}, state.Pause{Paused: true})
	m = substitute(t, statetest.Lose(m, t, "n2", "n3", "n4", "n5"))
	wantMembers(t, m, "n1", "n2", "n3", "n6")
}
