package state_test

import (
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// The node with the last complete copy was rolled back. The copy is kept, but
// nothing serves it until an operator accepts the data loss.
func TestRolledBackLastCopy(t *testing.T) {
	m := statetest.ThreeNodes(t)
	p := m.Partitions[0]
	primary := p.Primary
	m = statetest.Apply(t, m, state.ChangeInSync{InSyncChange: state.InSyncChange{Epoch: p.Epoch, Version: p.Version, InSync: []topology.Member{p.InSync[0]}}, Proposer: primary})
	node := *m.Node(primary)
	node.Incarnation++
	node.Process = "after the restore"
	m = statetest.Apply(t, m, state.Register{Node: node})
	p = m.Partitions[0]
	if p.Primary != "" || len(p.InSync) != 1 || m.Present(p.InSync[0]) || !strings.Contains(p.Reason, "earlier state") {
		t.Fatalf("%+v: want no primary, and the last copy listed", p)
	}
	m = statetest.Apply(t, m, state.AcceptDataLoss{Node: primary, Epoch: p.Epoch})
	if p = m.Partitions[0]; p.Primary != primary || !m.Present(p.InSync[0]) {
		t.Errorf("%+v: want %s to serve what it has", p, primary)
	}
}

// The map contains a session of a process that the data directory does not
// know. This proves a rollback, whatever has happened since.
func TestUnknownProcessProvesARollback(t *testing.T) {
	m := statetest.ThreeNodes(t)
	again := *m.Node("n1")
	again.Process = "first"
	again.Incarnation++
	m = statetest.Apply(t, m, state.Register{Node: again, Known: []string{""}})
	inSync := func(m *topology.Map) bool { return state.HasInSync(&m.Partitions[0], "n1", "s1") }
	if !inSync(m) {
		t.Fatal("a restart counts as a rollback")
	}
	if next, verdict := state.Apply(state.Register{Node: again}, m, statetest.Term); next != m || verdict.Code != fault.CodeOK {
		t.Errorf("a repetition is answered with %+v", verdict)
	}
	again.Process = "restored"
	if _, verdict := state.Apply(state.Register{Node: again}, m, statetest.Term); verdict.Code != fault.CodeIncarnation {
		t.Errorf("another process under the same incarnation is answered with %+v", verdict)
	}
	again.Incarnation++
	if next := statetest.Apply(t, m, state.Register{Node: again, Known: []string{"", "tried in between", "restored"}}); inSync(next) {
		t.Error("the copy of a restored disk counts as complete")
	}
	if next := statetest.Apply(t, m, state.Register{Node: again, Known: []string{"first", "restored"}}); !inSync(next) {
		t.Error("a restart counts as a rollback")
	}
}
