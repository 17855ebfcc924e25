package placement

import (
	"errors"
	"slices"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit"
)

func TestPlannerEmptiesADrainedNode(t *testing.T) {
	req := Request{Partitions: 1, ReplicationFactor: 1, Nodes: []Node{{ID: "a", Drained: true}, {ID: "b"}}, Current: [][]string{{"a"}}}
	wanted, err := Plan(req)
	if err != nil || Moves(req.Current, wanted) != 1 {
		t.Fatalf("Plan returns %v, %v, want one move", wanted, err)
	}
	if err := Validate(req, req.Current); !errors.Is(err, ErrInvalidPlan) {
		t.Errorf("Validate returns %v for a replica on the drained node", err)
	}
	s := Situation{
		Partitions:    []Progress{{Copies: []Copy{{Node: "a", Ready: true, Present: true}}, Wanted: wanted[0]}},
		Present:       map[string]bool{"a": true, "b": true},
		CopiesPerNode: 1,
	}
	want := []Step{{Kind: StepCopy, Node: "b"}, {Kind: StepHandOver, Node: "b"}, {Kind: StepRelease, Node: "a"}}
	if plan := (clusterkit.Plan{Rounds: Steps(s)}); !slices.Equal(slices.Concat(plan.Rounds...), want) {
		t.Errorf("Steps returns %v, want %v", plan.Rounds, want)
	}
	if got := Next(s); !slices.Equal(got, want[:1]) {
		t.Errorf("Next returns %v, want %v", got, want[:1])
	}
}
