package state_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/placement"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// relocate moves a planned copy of partition 0.
func relocate(m *topology.Map, r state.Relocation) (*topology.Map, state.Result) {
	return state.Apply(state.Relocate{Partition: 0, Relocation: r, Desired: m.Partitions[0].Desired}, m, statetest.Term)
}

// outside returns a node on which the plan has no copy of partition 0.
func outside(t *testing.T, m *topology.Map) string {
	t.Helper()
	for _, n := range m.Nodes {
		if !slices.Contains(m.Partitions[0].Desired, n.ID) {
			return n.ID
		}
	}
	t.Fatalf("partition 0 is on all nodes: %v", m.Partitions[0].Desired)
	return ""
}

func TestRelocateACopy(t *testing.T) {
	m := statetest.Settle(t, statetest.Planned(t))
	was, to := m.Partitions[0].Desired, outside(t, m)
	for i, from := range was {
		next, verdict := relocate(m, state.Relocation{From: from, To: to})
		if err := verdict.Err(); err != nil {
			t.Fatal(err)
		}
		want := slices.Clone(was)
		want[i] = to
		if got := next.Partitions[0].Desired; !slices.Equal(got, want) {
			t.Errorf("from %s to %s it is wanted on %v, want %v", from, to, got, want)
		}
		moves := next.Moves()
		if len(moves) < 2 || moves[0].Kind != placement.StepCopy || moves[0].Node != to {
			t.Errorf("from %s to %s it moves so: %+v", from, to, moves)
		}
		if done := statetest.Arrive(t, next); !slices.Equal(done.Partitions[0].Desired, want) || done.Partitions[0].Primary != want[0] {
			t.Errorf("in the end it is %+v", done.Partitions[0])
		}
		// The same command again, as after a lost response.
		again, verdict := state.Apply(state.Relocate{Relocation: state.Relocation{From: from, To: to}, Desired: was}, next, statetest.Term)
		if verdict.Err() != nil || again != next {
			t.Errorf("a repetition: %v", verdict.Err())
		}
	}
}

func TestRelocateThePrimary(t *testing.T) {
	m := statetest.Settle(t, statetest.Planned(t))
	was := m.Partitions[0].Desired
	next, verdict := relocate(m, state.Relocation{Primary: was[2]})
	if err := verdict.Err(); err != nil {
		t.Fatal(err)
	}
	if got := next.Partitions[0].Desired; !slices.Equal(got, []string{was[2], was[0], was[1]}) {
		t.Errorf("of %v it is wanted on %v", was, got)
	}
	if moves := next.Moves(); len(moves) != 1 || moves[0].Kind != placement.StepHandOver || moves[0].Node != was[2] {
		t.Errorf("it moves so: %+v", moves)
	}
	to := outside(t, m)
	next, verdict = relocate(m, state.Relocation{From: was[1], To: to, Primary: to})
	if err := verdict.Err(); err != nil {
		t.Fatal(err)
	}
	if got := next.Partitions[0].Desired; !slices.Equal(got, []string{to, was[0], was[2]}) {
		t.Errorf("of %v it is wanted on %v", was, got)
	}
}

func TestRelocateRefuses(t *testing.T) {
	m := statetest.Settle(t, statetest.Planned(t))
	was, to := m.Partitions[0].Desired, outside(t, m)
	drained := statetest.Apply(t, m, statetest.Register("n5", "s5", 1))
	drained = statetest.Apply(t, drained, state.Drain{Node: to, Drain: true})
	for name, tt := range map[string]struct {
		m    *topology.Map
		r    state.Relocation
		want error
		why  string
	}{
		"nothing":               {m, state.Relocation{}, fault.ErrBadRequest, "set both from and to"},
		"half":                  {m, state.Relocation{To: to}, fault.ErrBadRequest, "set both from and to"},
		"an unknown node":       {m, state.Relocation{From: was[0], To: "n9"}, fault.ErrNoNode, "n9"},
		"no copy to give":       {m, state.Relocation{From: to, To: to}, fault.ErrRefused, "no copy of partition-0 is planned on " + to},
		"a copy already":        {m, state.Relocation{From: was[0], To: was[1]}, fault.ErrRefused, was[1] + " already has a copy"},
		"a node that is down":   {statetest.Lose(m, t, to), state.Relocation{From: was[0], To: to}, fault.ErrRefused, "is down"},
		"a drained node":        {drained, state.Relocation{From: was[0], To: to}, fault.ErrRefused, "is drained"},
		"a primary elsewhere":   {m, state.Relocation{Primary: to}, fault.ErrRefused, "cannot be the primary"},
		"the one that gives":    {m, state.Relocation{From: was[0], To: to, Primary: was[0]}, fault.ErrRefused, "cannot be the primary"},
		"a primary that is off": {statetest.Lose(m, t, was[1]), state.Relocation{Primary: was[1]}, fault.ErrRefused, "is down"},
	} {
		next, verdict := relocate(tt.m, tt.r)
		if err := verdict.Err(); next != tt.m || !errors.Is(err, tt.want) || !strings.Contains(err.Error(), tt.why) {
			t.Errorf("%s: %v, want %v with %q", name, err, tt.want, tt.why)
		}
	}
	late := state.Relocate{Relocation: state.Relocation{From: was[0], To: to}, Desired: []string{was[1], was[0], was[2]}}
	if next, verdict := state.Apply(late, m, statetest.Term); next != m || !errors.Is(verdict.Err(), fault.ErrStale) {
		t.Errorf("after another plan: %v", verdict.Err())
	}
}

func TestRelocateKeepsZonesApart(t *testing.T) {
	m := statetest.Settle(t, statetest.Planned(t))
	was, to := m.Partitions[0].Desired, outside(t, m)
	zones := map[string]string{was[0]: "x", was[1]: "y", was[2]: "z", to: "y"}
	zoned := *m
	zoned.Nodes = slices.Clone(m.Nodes)
	for i, n := range zoned.Nodes {
		zoned.Nodes[i].Zone = zones[n.ID]
	}
	m = &zoned
	if next, verdict := relocate(m, state.Relocation{From: was[0], To: to}); next != m || !errors.Is(verdict.Err(), fault.ErrRefused) || !strings.Contains(verdict.Message, `2 copies of partition-0 would be in zone "y"`) {
		t.Errorf("a second copy in a zone: %+v", verdict)
	}
	if _, verdict := relocate(m, state.Relocation{From: was[1], To: to}); verdict.Err() != nil {
		t.Errorf("within a zone: %v", verdict.Err())
	}
}
