package state_test

import (
	"errors"
	"strconv"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/placement"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

func waits(moves []topology.Move, kind placement.StepKind) map[string]int {
	out := make(map[string]int)
	for _, v := range moves {
		if v.Kind == kind {
			out[v.Waiting]++
		}
	}
	return out
}

func TestMovesSayWhyTheyWait(t *testing.T) {
	m := statetest.Planned(t)
	if settled := statetest.Settle(t, m).Moves(); settled != nil {
		t.Errorf("moves of a settled map: %+v", settled)
	}
	for _, v := range m.Moves() {
		if v.Kind == placement.StepCopy && (v.Node != "n4" || v.From == "" || v.Waiting != "") {
			t.Errorf("a copy onto the new node: %+v", v)
		}
		if v.Kind == placement.StepRelease && !strings.Contains(v.Waiting, "n4 must receive its replica first") && !strings.Contains(v.Waiting, "still the primary") {
			t.Errorf("a release before the copy: %+v", v)
		}
	}
	paused := statetest.Apply(t, m, state.Pause{Paused: true})
	if got := waits(paused.Moves(), placement.StepCopy); got["moves are paused"] != 3 {
		t.Errorf("paused: %v", got)
	}
	dead := statetest.Lose(m, t, "n4")
	if got := waits(dead.Moves(), placement.StepCopy); got["n4 is down"] != 3 {
		t.Errorf("the target is down: %v", got)
	}
	nobody := statetest.Lose(m, t, "n1", "n2", "n3")
	if got := waits(nobody.Moves(), placement.StepCopy); got["no in-sync replica is available"] == 0 {
		t.Errorf("no source: %v", got)
	}
	crowded := statetest.Apply(t, statetest.NewMap(64, 2), statetest.Register("n1", "s1", 1))
	for i := range crowded.Partitions {
		crowded = statetest.Apply(t, crowded, state.Plan{Term: statetest.Term, Desired: []state.PlannedNodes{{Partition: i, Nodes: []string{"n1"}}}})
	}
	crowded = statetest.Apply(t, crowded, statetest.Register("n2", "s2", 1))
	changes, err := state.Replan(crowded, statetest.Nodes("n1", "n2"))
	if err != nil {
		t.Fatal(err)
	}
	crowded = statetest.Apply(t, crowded, state.Plan{Term: statetest.Term, Desired: changes})
	crowded = statetest.Apply(t, crowded, state.Move{Term: statetest.Term, Steps: state.NextMoves(crowded, state.Attendance{})})
	got := waits(crowded.Moves(), placement.StepCopy)
	if got[""] != 8 || got["n2 must first finish one of its 8 assigned migrations"] != 56 {
		t.Errorf("a crowded node: %v", got)
	}
}

func TestPausedMovesStandStill(t *testing.T) {
	m := statetest.Planned(t)
	paused := statetest.Apply(t, m, state.Pause{Paused: true})
	if again := statetest.Apply(t, paused, state.Pause{Paused: true}); again != paused {
		t.Error("a repeated pause changes the map")
	}
	if steps := state.NextMoves(paused, state.Attendance{}); len(steps) != 0 {
		t.Errorf("steps while paused: %+v", steps)
	}
	// The copies of a lost node are made again.
	lost := statetest.Settle(t, statetest.Lose(paused, t, "n1"))
	for i := range lost.Partitions {
		if got := len(lost.Partitions[i].Members); got < 3 {
			t.Errorf("a lost copy is not replaced while paused: %+v", lost.Partitions[i])
		}
	}
	resumed := statetest.Settle(t, statetest.Apply(t, paused, state.Pause{}))
	if got := state.CopiesOn(resumed, "n4"); got != 3 {
		t.Errorf("after the pause n4 has %d of 12 copies", got)
	}
}

func TestCancelledMovesAreTakenBack(t *testing.T) {
	before := statetest.Planned(t)
	m := statetest.Apply(t, before, state.Move{Term: statetest.Term, Steps: state.NextMoves(before, state.Attendance{})})
	if state.CopiesOn(m, "n4") == 0 {
		t.Fatal("nothing was begun")
	}
	mustRefuse(t, m, state.CancelMoves{Partitions: []int{4}}, "use 0 to 3")
	one := -1
	for _, v := range m.Moves() {
		if v.Kind == placement.StepCopy {
			one = v.Index
		}
	}
	partly := statetest.Apply(t, m, state.CancelMoves{Partitions: []int{one}})
	if got := state.CopiesOn(partly, "n4"); got != state.CopiesOn(m, "n4")-1 {
		t.Errorf("%d of %d copies are left, one was cancelled", got, state.CopiesOn(m, "n4"))
	}
	m = statetest.Apply(t, m, state.CancelMoves{})
	if !m.Paused || state.CopiesOn(m, "n4") != 0 || m.Moves() != nil {
		t.Errorf("after the cancellation: %+v", m.Moves())
	}
	if changes, err := state.Replan(m, statetest.Nodes("n1", "n2", "n3", "n4")); err != nil || len(changes) != 0 {
		t.Errorf("planned again at once: %v, %v", changes, err)
	}
	if m = statetest.Settle(t, statetest.Apply(t, m, state.Pause{})); state.CopiesOn(m, "n4") != 3 {
		t.Errorf("after resuming n4 has %d copies", state.CopiesOn(m, "n4"))
	}
}

func TestReplicationFactorAndMetadata(t *testing.T) {
	m := statetest.Settle(t, statetest.FourNodes(t))
	mustRefuse(t, m, state.SetReplicationFactor{ReplicationFactor: 1}, "use 2")
	mustRefuse(t, m, state.SetReplicationFactor{ReplicationFactor: 5}, "there are only 4: add nodes first")
	for _, factor := range []int{4, 2} {
		changed := statetest.Settle(t, statetest.Apply(t, m, state.SetReplicationFactor{ReplicationFactor: factor}))
		for i := range changed.Partitions {
			if got := len(changed.Partitions[i].InSync); got != factor {
				t.Errorf("factor %d: %d copies", factor, got)
			}
		}
	}

	m = statetest.Apply(t, m, state.SetMetadata{Key: "schema", Value: "2"})
	next := statetest.Apply(t, m, state.SetMetadata{Key: "schema", Value: "3"}, state.SetMetadata{Key: "gone", Delete: true})
	if m.Metadata["schema"] != "2" || next.Metadata["schema"] != "3" || next.Version != m.Version+1 {
		t.Errorf("got %v and %v", m.Metadata, next.Metadata)
	}
	if next = statetest.Apply(t, next, state.SetMetadata{Key: "schema", Delete: true}); len(next.Metadata) != 0 {
		t.Errorf("not deleted: %v", next.Metadata)
	}
	mustRefuse(t, m, state.SetMetadata{Value: "x"}, "1 to 128 bytes")
	mustRefuse(t, m, state.SetMetadata{Key: "k", Value: strings.Repeat("x", 4097)}, "at most 4096 bytes")
	stale, current := "1", "2"
	if _, verdict := state.Apply(state.SetMetadata{Key: "schema", Value: "3", Before: &stale}, m, statetest.Term); !errors.Is(verdict.Err(), fault.ErrStale) {
		t.Errorf("swapped an entry that has changed: %v", verdict.Err())
	}
	m = statetest.Apply(t, m, state.SetMetadata{Key: "schema", Value: "3", Before: &current})
	for i := range 255 {
		m = statetest.Apply(t, m, state.SetMetadata{Key: strconv.Itoa(i)})
	}
	mustRefuse(t, m, state.SetMetadata{Key: "one more"}, "delete one first")
}
