package state_test

import (
	"errors"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

func TestProgramThatIsTooNewRegistersAfterTheSkip(t *testing.T) {
	const latest = protocol.Latest + 2
	m := statetest.Lose(statetest.ThreeNodes(t), t, "n3")
	if _, verdict := state.Apply(start(m, "n1", latest), m, statetest.Term); !errors.Is(verdict.Err(), fault.ErrProtocol) {
		t.Fatalf("a registration before the skip: %v", verdict.Err())
	}
	m = statetest.Apply(t, m, state.SkipToProtocol{Protocol: latest})
	m = statetest.Apply(t, m, start(m, "n1", latest))
	for _, again := range []int{latest, latest - 1} {
		if next := statetest.Apply(t, m, state.SkipToProtocol{Protocol: again}); next != m {
			t.Errorf("a skip to %d has changed a map with protocol version %d", again, m.Protocol)
		}
	}
}

func TestOldProgramStopsAtASkip(t *testing.T) {
	var failure error
	f := &state.Machine{Failed: func(err error) { failure = err }}
	m := statetest.ThreeNodes(t)
	f.Set(m)
	_, err := statetest.ApplyTo(f, state.SkipToProtocol{Protocol: protocol.Latest + 2})
	if err == nil || !errors.Is(failure, fault.ErrProtocol) || f.Map() != m {
		t.Errorf("the program continued: %v, %v", err, failure)
	}
}
