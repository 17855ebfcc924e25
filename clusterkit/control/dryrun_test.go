package control

import (
	"errors"
	"maps"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

func TestDryRunIsWhatHappens(t *testing.T) {
	m := statetest.Settle(t, statetest.FourNodes(t))
	plan, err := dryRun(m, Changes{Drain: []string{"n1"}})
	if err != nil {
		t.Fatal(err)
	}
	loads := make(map[string]int)
	for _, n := range plan.Nodes {
		loads[n.Node] = n.Copies
	}
	if want := map[string]int{"n1": 0, "n2": 4, "n3": 4, "n4": 4}; !maps.Equal(loads, want) {
		t.Errorf("the plan ends with %v, want %v", loads, want)
	}
	if plan.Copies != state.CopiesOn(m, "n1") {
		t.Errorf("%d copies are planned, %d are on the node", plan.Copies, state.CopiesOn(m, "n1"))
	}
	done := statetest.Settle(t, statetest.Apply(t, m, state.Drain{Node: "n1", Drain: true}))
	for id, copies := range loads {
		if got := state.CopiesOn(done, id); got != copies {
			t.Errorf("%s ends with %d copies, planned were %d", id, got, copies)
		}
	}
	if again, err := dryRun(done, Changes{}); err != nil || len(again.Rounds) != 0 {
		t.Errorf("a settled map has a plan: %+v, %v", again, err)
	}
	if _, err := dryRun(m, Changes{Drain: []string{"n1", "n2"}}); !errors.Is(err, fault.ErrRefused) {
		t.Errorf("a drain that would be refused: %v", err)
	}
	if m.Node("n1").Draining {
		t.Error("the map itself was changed")
	}
}
