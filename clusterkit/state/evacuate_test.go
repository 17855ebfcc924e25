package state_test

import (
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
)

// Raft ignores a step if its partition has changed meanwhile.
func TestAnEvacuationRepeatsAStepUntilTheMapShowsIt(t *testing.T) {
	m := statetest.NewMap(1, 1)
	for _, id := range []string{"n1", "n2", "n3", "n4"} {
		m = statetest.Apply(t, m, statetest.Register(id, state.VolatilePrefix+id, 1))
	}
	m = statetest.Apply(t, m, state.Plan{Term: statetest.Term, Desired: []state.PlannedNodes{{Nodes: []string{"n1"}}}})
	m.Node("n1").Stopping = true

	var evacuations state.Evacuations
	expect := func(now time.Duration, count int) []state.Step {
		t.Helper()
		steps := evacuations.Steps(m, now)
		if len(steps) != count {
			t.Fatalf("at %s: got %v, want %d steps", now, steps, count)
		}
		return steps
	}
	for _, due := range []time.Duration{0, 2 * time.Second, 6 * time.Second} {
		if due > 0 {
			expect(due-time.Millisecond, 0)
		}
		expect(due, 1)
		m = statetest.Apply(t, m, state.Move{Term: statetest.Term, Steps: expect(due, 1)})
		expect(due, 0)
	}
}
