package state_test

import (
	"errors"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

func wantMinInSync(t *testing.T, m *topology.Map, now, pending int) {
	t.Helper()
	if m.Config.MinInSync != now || m.Config.PendingMinInSync != pending {
		t.Fatalf("the configuration is %+v, want min-in-sync %d and %d pending", m.Config, now, pending)
	}
}

func growingNode(t *testing.T) *topology.Map {
	t.Helper()
	m := statetest.NewMap(2, 3)
	m.Config = state.Growing(m.Config)
	return statetest.Settle(t, statetest.Apply(t, m, statetest.Register("n1", "s1", 1)))
}

func TestMinInSyncRisesWithTheLastCopyAndStays(t *testing.T) {
	both := []string{"n1", "n2"}
	m := statetest.Apply(t, growingNode(t), statetest.Register("n2", "s2", 1),
		state.Plan{Term: statetest.Term, Desired: []state.PlannedNodes{{Partition: 0, Nodes: both}, {Partition: 1, Nodes: both}}})
	m = statetest.Apply(t, m, state.Move{Term: statetest.Term, Steps: state.NextMoves(m, state.Attendance{})})
	for i := range 2 {
		wantMinInSync(t, m, 1, 2)
		m = statetest.Apply(t, m, state.Acknowledge{Partition: i, Member: statetest.Member(t, &m.Partitions[i], "n2")})
	}
	wantMinInSync(t, m, 2, 0)
	m = statetest.Apply(t, statetest.Lose(m, t, "n2"), state.Remove{Node: "n2"})
	wantMinInSync(t, statetest.Settle(t, m), 2, 0)
}

func TestAnOperatorCancelsAPendingRise(t *testing.T) {
	for _, c := range []state.Command{state.SetMinInSync{MinInSync: 1}, state.SetReplicationFactor{ReplicationFactor: 1}} {
		m := statetest.Apply(t, growingNode(t), c, statetest.Register("n2", "s2", 1))
		wantMinInSync(t, statetest.Settle(t, m), 1, 0)
	}
}

func TestARiseRefusesEarlierProposalsAndPlans(t *testing.T) {
	m := statetest.ThreeNodes(t)
	p := m.Partitions[0]
	m = statetest.Apply(t, m, state.SetMinInSync{MinInSync: 3})
	wantMinInSync(t, m, 3, 0)
	shrink := state.ChangeInSync{InSyncChange: state.InSyncChange{Epoch: p.Epoch, Version: p.Version, InSync: p.InSync[:2]}}
	if _, verdict := state.Apply(shrink, m, statetest.Term); !errors.Is(verdict.Err(), fault.ErrStale) {
		t.Errorf("a proposal of two copies: %v", verdict.Err())
	}
	m = statetest.Apply(t, m, state.Plan{Term: statetest.Term, Desired: []state.PlannedNodes{{Nodes: []string{"n1", "n2"}}}})
	if steps := state.NextMoves(m, state.Attendance{}); len(steps) > 0 {
		t.Errorf("a plan for two copies leads to %+v", steps)
	}
}

func TestMinInSyncIsRefused(t *testing.T) {
	m := statetest.Lose(statetest.ThreeNodes(t), t, "n3")
	for copies, want := range map[int]error{0: fault.ErrBadRequest, 3: fault.ErrRefused, 4: fault.ErrBadRequest} {
		if next, verdict := state.Apply(state.SetMinInSync{MinInSync: copies}, m, statetest.Term); next != m || !errors.Is(verdict.Err(), want) {
			t.Errorf("%d: %v, want %v", copies, verdict.Err(), want)
		}
	}
}
