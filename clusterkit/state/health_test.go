package state_test

import (
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

func TestHealth(t *testing.T) {
	full := statetest.ThreeNodes(t)
	alone := statetest.Apply(t, statetest.NewMap(1, 3), statetest.Register("n1", "s1", 1),
		state.Plan{Term: statetest.Term, Desired: []state.PlannedNodes{{Partition: 0, Nodes: []string{"n1"}}}})
	pair := statetest.Apply(t, statetest.NewMap(1, 3), statetest.Register("n1", "s1", 1), statetest.Register("n2", "s2", 1),
		state.Plan{Term: statetest.Term, Desired: []state.PlannedNodes{{Partition: 0, Nodes: []string{"n1", "n2"}}}})
	dropped := statetest.Apply(t, full, state.EndSession{Term: statetest.Term, Sessions: []state.Session{{Node: "n1", Incarnation: 1}}, DropCopies: true})
	for _, tt := range []struct {
		name string
		m    *topology.Map
		want topology.Health
	}{
		{"all in sync", full, topology.Health{Status: topology.Healthy}},
		{"nothing assigned", statetest.NewMap(2, 1), topology.Health{Status: topology.Unavailable, Unavailable: 2}},
		{"fewer nodes than copies", pair, topology.Health{Status: topology.Healthy}},
		{"fewer copies than writes need", alone, topology.Health{Status: topology.Unavailable, Unavailable: 1}},
		{"a node that joins", statetest.Apply(t, pair, statetest.Register("n3", "s3", 1)), topology.Health{Status: topology.Degraded, UnderReplicated: 1}},
		{"a node dead", statetest.Lose(full, t, "n2"), topology.Health{Status: topology.Degraded, UnderReplicated: 1, DeadNodes: 1}},
		{"a primary dead", statetest.Lose(full, t, "n1"), topology.Health{Status: topology.Degraded, UnderReplicated: 1, DeadNodes: 1}},
		{"its copies dropped", dropped, topology.Health{Status: topology.Degraded, UnderReplicated: 1, DeadNodes: 1}},
		{"back, and a learner", statetest.Apply(t, dropped, statetest.Register("n1", "s1", 2)), topology.Health{Status: topology.Degraded, UnderReplicated: 1}},
		{"a dead node without copies", statetest.Lose(statetest.Apply(t, full, statetest.Register("n4", "s4", 1)), t, "n4"), topology.Health{Status: topology.Degraded, DeadNodes: 1}},
		{"one node left", statetest.Lose(full, t, "n1", "n2"), topology.Health{Status: topology.Unavailable, Unavailable: 1, DeadNodes: 2}},
		{"none left", statetest.Lose(full, t, "n1", "n2", "n3"), topology.Health{Status: topology.Unavailable, Unavailable: 1, DeadNodes: 3}},
	} {
		if got := tt.m.Health(); got != tt.want {
			t.Errorf("%s: %+v, want %+v", tt.name, got, tt.want)
		}
	}
}
