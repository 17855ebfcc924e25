package state_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

func TestPlaceable(t *testing.T) {
	const delay = time.Minute
	all := []string{"n1", "n2", "n3", "n4"}
	tests := []struct {
		name string
		lost []string
		at   time.Duration
		want []string
	}{
		{"all alive", nil, 0, all},
		{"dead within the delay", []string{"n1"}, delay - 1, all},
		{"dead for longer", []string{"n1"}, delay, []string{"n2", "n3", "n4"}},
		{"too few copies left", []string{"n1", "n2"}, 0, all},
		{"dead and no longer planned, under a new leader", []string{"n4"}, 0, []string{"n1", "n2", "n3"}},
		{"dead for longer with nobody to replace them", []string{"n1", "n4"}, delay, []string{"n1", "n2", "n3"}},
		{"nobody left", all, delay, []string{"n1", "n2", "n3"}},
		{"drained", nil, 0, []string{"n1", "n2", "n3"}},
		{"drained, and needed again", []string{"n1"}, delay, []string{"n2", "n3", "n4"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			m := statetest.FourNodes(t)
			if strings.HasPrefix(tt.name, "drained") {
				m = statetest.Apply(t, m, state.Drain{Node: "n4", Drain: true})
			}
			m = statetest.Lose(m, t, tt.lost...)
			var absences state.Absences
			absences.Observe(m, nil, 0, delay)
			if got := state.Placeable(m, absences.Observe(m, nil, tt.at, delay)); !slices.Equal(got, statetest.Nodes(tt.want...)) {
				t.Errorf("got %v, want %v", got, tt.want)
			}
		})
	}
}

func TestOnlyADrainOfADeadNodeEndsTheDelay(t *testing.T) {
	m := statetest.Apply(t, sixNodes(t), state.Drain{Node: "n1", Drain: true})
	m = statetest.Lose(m, t, "n1", "n2")
	var absences state.Absences
	absences.Observe(m, nil, 0, time.Minute)
	m = statetest.Apply(t, m, state.Drain{Node: "n2", Drain: true})
	if got := absences.Observe(m, nil, time.Second, time.Minute).Awaited; !slices.Equal(got, []string{"n1"}) {
		t.Errorf("the cluster waits for %v, want n1", got)
	}
}

func TestPlanIsKeptAndSpreads(t *testing.T) {
	m := statetest.FourNodes(t)
	if changes, err := state.Replan(m, statetest.Nodes("n1", "n2", "n3")); err != nil || len(changes) != 0 {
		t.Errorf("the same nodes change the plan: %v, %v", changes, err)
	}
	changes, err := state.Replan(m, statetest.Nodes("n1", "n2", "n3", "n4"))
	if err != nil {
		t.Fatal(err)
	}
	copies := make(map[string]int)
	m = statetest.Apply(t, m, state.Plan{Term: statetest.Term, Desired: changes})
	for _, p := range m.Partitions {
		for _, id := range p.Desired {
			copies[id]++
		}
	}
	for id, n := range copies {
		if n != 3 {
			t.Errorf("%s gets %d of 12 copies on 4 nodes", id, n)
		}
	}
	if changes, err := state.Replan(m, statetest.Nodes("n1", "n2", "n3", "n4")); err != nil || len(changes) != 0 {
		t.Errorf("a plan on its way changes: %v, %v", changes, err)
	}
}

// TestMovesConverge applies the controller's steps until nothing is left to do.
// Copies are acknowledged and primaries handed over in between.
func TestMovesConverge(t *testing.T) {
	m := statetest.FourNodes(t)
	changes, err := state.Replan(m, statetest.Nodes("n1", "n2", "n3", "n4"))
	if err != nil {
		t.Fatal(err)
	}
	m = statetest.Apply(t, m, state.Plan{Term: statetest.Term, Desired: changes})
	for round := 0; ; round++ {
		if round > 20 {
			t.Fatal("the moves do not end")
		}
		steps := state.NextMoves(m, state.Attendance{})
		before := m
		if len(steps) > 0 {
			m = statetest.Apply(t, m, state.Move{Term: statetest.Term, Steps: steps})
		}
		for i := range m.Partitions {
			p := &m.Partitions[i]
			for _, c := range p.Members {
				if c.Node == p.Primary && !p.IsInSync(c) {
					t.Fatalf("primary without a copy: %+v", p)
				}
				m = statetest.Apply(t, m, state.Acknowledge{Partition: i, Member: c})
			}
			if p := &m.Partitions[i]; p.Primary != topology.PlannedPrimary(p) {
				m = statetest.Apply(t, m, state.Transfer{TransferRequest: state.TransferRequest{Partition: i, Epoch: p.Epoch, From: p.Primary, To: topology.PlannedPrimary(p)}})
			}
			if len(m.Partitions[i].InSync) < 3 {
				t.Fatalf("a move left fewer copies: %+v", m.Partitions[i])
			}
		}
		if m == before {
			break
		}
	}
	for i := range m.Partitions {
		if p := &m.Partitions[i]; !topology.Settled(m, p) {
			t.Errorf("not settled: %+v", p)
		}
	}
}

func TestMovesAreBounded(t *testing.T) {
	m := statetest.Apply(t, statetest.NewMap(64, 2), statetest.Register("n1", "s1", 1))
	for i := range m.Partitions {
		m = statetest.Apply(t, m, state.Plan{Term: statetest.Term, Desired: []state.PlannedNodes{{Partition: i, Nodes: []string{"n1"}}}})
	}
	m = statetest.Apply(t, m, statetest.Register("n2", "s2", 1))
	changes, err := state.Replan(m, statetest.Nodes("n1", "n2"))
	if err != nil {
		t.Fatal(err)
	}
	m = statetest.Apply(t, m, state.Plan{Term: statetest.Term, Desired: changes})
	m = statetest.Apply(t, m, state.Move{Term: statetest.Term, Steps: state.NextMoves(m, state.Attendance{})})
	learners := 0
	for i := range m.Partitions {
		learners += len(m.Partitions[i].Members) - len(m.Partitions[i].InSync)
	}
	if learners != 8 {
		t.Errorf("%d copies are made at once, want 8", learners)
	}
	if steps := state.NextMoves(m, state.Attendance{}); len(steps) != 0 {
		t.Errorf("further steps before one has ended: %+v", steps)
	}
}

func TestUnwantedCopiesStayUntilTheWantedAreThere(t *testing.T) {
	m := statetest.FourNodes(t)
	p := &m.Partitions[0]
	kept := slices.DeleteFunc([]string{"n1", "n2", "n3"}, func(id string) bool { return id == p.Primary })
	wanted := []string{p.Primary, kept[0], "n4"}
	m = statetest.Apply(t, m, state.Plan{Term: statetest.Term, Desired: []state.PlannedNodes{{Partition: 0, Nodes: wanted}}})
	m = statetest.Apply(t, m, state.Move{Term: statetest.Term, Steps: state.NextMoves(m, state.Attendance{})})
	learner, ok := m.Partitions[0].MemberOf("n4")
	if !ok {
		t.Fatal("no copy was assigned to n4")
	}
	if steps := state.NextMoves(m, state.Attendance{}); len(steps) != 0 {
		t.Fatalf("steps while n4 copies: %+v", steps)
	}
	alone := statetest.Apply(t, statetest.Lose(m, t, wanted[0], kept[0], kept[1]), state.Plan{Term: statetest.Term, Desired: []state.PlannedNodes{{Partition: 0, Nodes: wanted[:2]}}})
	for _, step := range state.NextMoves(alone, state.Attendance{}) {
		if step.Release.Node == "n4" {
			t.Fatal("a copy is to be released while no complete one is present, which is refused")
		}
	}
	m = statetest.Apply(t, m, state.Acknowledge{Partition: 0, Member: learner})
	dead := statetest.Lose(m, t, "n4")
	if steps := state.NextMoves(dead, state.Attendance{}); len(steps) != 0 {
		t.Fatalf("steps while a wanted copy is dead: %+v", steps)
	}
	m = statetest.Apply(t, m, state.Move{Term: statetest.Term, Steps: state.NextMoves(m, state.Attendance{})})
	if _, ok := m.Partitions[0].MemberOf(kept[1]); ok || len(m.Partitions[0].InSync) != 3 {
		t.Fatalf("the copy that is not wanted any more stays: %+v", m.Partitions[0])
	}
}
