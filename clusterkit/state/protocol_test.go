package state_test

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// start registers a process on n1, n2 or n3, with a program that knows two protocol
// versions.
func start(m *topology.Map, id string, latest int) state.Register {
	c := statetest.Register(id, "s"+id[1:], m.Node(id).Incarnation+1)
	c.OldestProtocol, c.Node.Protocol = latest-1, latest
	return c
}

// TestRollingUpgrade replaces the program on three nodes. The cluster uses the next protocol
// version only when all nodes are up and know it. From then on, the old program is refused.
func TestRollingUpgrade(t *testing.T) {
	const before, after = protocol.Latest, protocol.Latest + 1
	raise := state.RaiseProtocol{Protocol: after}
	stays := func(m *topology.Map, reason string) {
		t.Helper()
		if next, verdict := state.Apply(raise, m, statetest.Term); next != m || !errors.Is(verdict.Err(), fault.ErrStale) {
			t.Errorf("%s: the protocol version is %d, %v", reason, next.Protocol, verdict.Err())
		}
	}
	m := statetest.ThreeNodes(t)
	stays(m, "no node was upgraded")
	m = statetest.Apply(t, m, start(m, "n1", after))
	m = statetest.Apply(t, m, start(m, "n2", after))
	stays(m, "n3 was not upgraded")
	m = statetest.Apply(t, m, start(m, "n3", after))
	stays(statetest.Lose(m, t, "n3"), "n3 is down, and may return with the old program")
	m = statetest.Apply(t, m, start(m, "n1", before))
	stays(m, "n1 has returned to the old program")
	m = statetest.Apply(t, m, start(m, "n1", after))
	stopping := state.PrepareStop{Session: state.Session{Node: "n1", Incarnation: m.Node("n1").Incarnation}}
	stays(statetest.Apply(t, m, stopping), "n1 is about to stop, and may return with the old program")

	if next, _ := state.Apply(state.RaiseProtocol{Protocol: after + 1}, m, statetest.Term); next != m {
		t.Errorf("the protocol version went from %d to %d", m.Protocol, next.Protocol)
	}
	if m = statetest.Apply(t, m, raise); m.Protocol != after {
		t.Fatalf("the protocol version is %d, want %d", m.Protocol, after)
	}
	stays(m, "it is already in use")
	for latest, want := range map[int]string{before: "start the newer program", after: "", after + 1: "", after + 2: "a release in between"} {
		_, verdict := state.Apply(start(m, "n2", latest), m, statetest.Term)
		err := verdict.Err()
		if (want == "") != (err == nil) || err != nil && (!errors.Is(err, fault.ErrJoinRefused) || !strings.Contains(err.Error(), want)) {
			t.Errorf("a program with protocol version %d: %v, want %q", latest, err, want)
		}
	}
}

// TestOldProgramStopsAtTheNextVersion applies a log that the next release has written. The
// old program might misunderstand what follows, so it must not continue.
func TestOldProgramStopsAtTheNextVersion(t *testing.T) {
	var failure error
	f := &state.Machine{Failed: func(err error) { failure = err }}
	m := statetest.ThreeNodes(t)
	for _, id := range []string{"n1", "n2", "n3"} {
		m = statetest.Apply(t, m, start(m, id, protocol.Latest+1))
	}
	f.Set(m)
	raise := state.RaiseProtocol{Protocol: protocol.Latest + 1}
	if _, err := statetest.ApplyTo(f, raise); err == nil || !errors.Is(failure, fault.ErrJoinRefused) || f.Map() != m {
		t.Errorf("the program continued: %v, %v", err, failure)
	}
	if _, err := f.Snapshot(); err == nil {
		t.Error("a snapshot was made although entries are missing")
	}

	f = &state.Machine{}
	snapshot := `{"format":1,"map":` + string(statetest.JSON(statetest.Apply(t, m, raise))) + `}`
	if err := f.Restore(io.NopCloser(strings.NewReader(snapshot))); !errors.Is(err, fault.ErrJoinRefused) || f.Map() != nil {
		t.Errorf("a snapshot of the next version was restored: %v", err)
	}
}
