package control

import (
	"slices"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/apitest"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

func TestCauseOfAPrimary(t *testing.T) {
	m := statetest.Settle(t, statetest.FourNodes(t))
	primary := m.Partitions[0].Primary
	others := slices.DeleteFunc(slices.Clone(m.Partitions[0].Desired), func(id string) bool { return id == primary })
	n := m.Node(primary)
	ref := state.Session{Node: primary, Incarnation: n.Incarnation}
	all := func(m *topology.Map) (refs []state.Session) {
		for _, n := range m.Nodes {
			refs = append(refs, state.Session{Node: n.ID, Incarnation: n.Incarnation})
		}
		return refs
	}
	again := state.Register{Node: *n}
	again.Node.Incarnation++
	dark := statetest.Apply(t, m, state.EndSession{Term: statetest.Term, Sessions: all(m)})
	emptied := *n
	emptied.Store, emptied.RaftID = "another", primary+"/another"
	emptied.Incarnation++
	for _, tt := range []struct {
		name    string
		from    *topology.Map
		command state.Command
		want    primaryCause
	}{
		{"lost", m, state.EndSession{Term: statetest.Term, Sessions: []state.Session{ref}}, causeFailover},
		{"stopped", m, state.EndSession{Sessions: []state.Session{ref}}, causeStopped},
		{"handed over", m, state.Transfer{TransferRequest: state.TransferRequest{Partition: 0, Epoch: m.Partitions[0].Epoch, From: primary, To: others[0]}}, causeHandedOver},
		{"restarted", m, again, causeRestarted},
		{"all are gone", m, state.EndSession{Term: statetest.Term, Sessions: all(m)}, ""},
		{"one is back", dark, again, causeReturned},
		{"back without its disk", statetest.Apply(t, m, state.EndSession{Term: statetest.Term, Sessions: []state.Session{ref}}), state.Register{Node: emptied}, ""},
		{"forced", dark, nil, causeForced},
		{"nothing", m, state.Pause{Paused: true}, ""},
	} {
		from := tt.from
		if tt.want == causeForced {
			// The only node that is up is empty.
			fresh := statetest.Register("n9", "s9", 1)
			from = statetest.Apply(t, dark, fresh)
			tt.command = state.AcceptDataLoss{Partition: 0, Epoch: from.Partitions[0].Epoch, Node: "n9"}
		}
		next := statetest.Apply(t, from, tt.command)
		if got := causeOf(from, next, 0); got != tt.want {
			t.Errorf("%s: %q, want %q: %s", tt.name, got, tt.want, next.Partitions[0].Reason)
		}
	}
	bootstrapped := statetest.NewMap(1, 1)
	withNode := statetest.Apply(t, bootstrapped, statetest.Register("n1", "s1", 1))
	assigned := statetest.Apply(t, withNode, state.Plan{Term: statetest.Term, Desired: []state.PlannedNodes{{Partition: 0, Nodes: []string{"n1"}}}})
	if got := causeOf(withNode, assigned, 0); got != causeAssigned {
		t.Errorf("first assignment: %q", got)
	}
	empty := statetest.Register("n1", "s2", 2)
	empty.Node.RaftID = "n1/s2"
	wiped := statetest.Apply(t, statetest.Apply(t, assigned, state.EndSession{Term: statetest.Term, Sessions: all(assigned)}), empty)
	if before := statetest.Apply(t, assigned, state.EndSession{Term: statetest.Term, Sessions: all(assigned)}); causeOf(before, wiped, 0) != causeNone {
		t.Errorf("the only disk is lost: %q: %s", causeOf(before, wiped, 0), wiped.Partitions[0].Reason)
	}
}

func TestMapCountersBeginWhenTheNodeHasJoined(t *testing.T) {
	joined := false
	c := NewMapCounters(func(*topology.Map) bool { return joined })
	registry := prometheus.NewRegistry()
	registry.MustRegister(c)
	m := statetest.ThreeNodes(t)
	c.Observe(nil, m)
	dead := statetest.Lose(m, t, "n1")
	c.Observe(m, dead)
	if got := apitest.MetricSamples(t, registry)["clusterkit_map_changes_total{}"]; got != 0 {
		t.Errorf("history counts: %v", got)
	}
	joined = true
	c.Observe(m, dead)
	joined = false
	c.Observe(m, dead)
	if got := apitest.MetricSamples(t, registry)["clusterkit_map_changes_total{}"]; got != 2 {
		t.Errorf("two changes after it has joined: %v", got)
	}
}
