// Package statetest makes cluster maps for tests.
package statetest

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/placement"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// Term is the Raft term of all commands.
const Term = 7

// NewMap returns the map of a new cluster.
func NewMap(partitions, replicas int) *topology.Map {
	config := topology.Config{
		ClusterName: "clusterkit", PartitionCount: partitions, ReplicationFactor: replicas, MinInSync: min(2, replicas),
		Hash: topology.HashXX64, LeaseDuration: time.Second,
	}
	m, _ := state.Apply(state.Bootstrap{ClusterUUID: "cluster", Protocol: protocol.Latest, Config: config}, nil, Term)
	return m
}

// Apply applies commands that must succeed.
func Apply(t testing.TB, m *topology.Map, commands ...state.Command) *topology.Map {
	t.Helper()
	for _, c := range commands {
		next, verdict := state.Apply(c, m, Term)
		if err := verdict.Err(); err != nil {
			t.Fatalf("%T %+v: %v", c, c, err)
		}
		m = next
	}
	return m
}

// Register returns the registration of a node.
func Register(id, store string, incarnation uint64) state.Register {
	return state.Register{Node: topology.Node{ID: id, Name: id, Store: store, RaftID: state.ServerID(id, store), Incarnation: incarnation, RaftAddr: id + ":1", IP: id + ":2", Protocol: protocol.Latest}}
}

// ThreeNodes returns a map with one partition. It is in sync on n1, n2 and n3,
// and n1 is the primary.
func ThreeNodes(t testing.TB) *topology.Map {
	t.Helper()
	return Apply(t, NewMap(1, 3),
		Register("n1", "s1", 1), Register("n2", "s2", 1), Register("n3", "s3", 1),
		state.Plan{Term: Term, Desired: []state.PlannedNodes{{Partition: 0, Nodes: []string{"n1", "n2", "n3"}}}},
	)
}

// JSON returns the value as JSON.
func JSON(v any) []byte {
	data, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return data
}

// WithLearner returns an empty map, one with a partition on n1 alone, and one
// with a learner on n2 in addition.
func WithLearner(t *testing.T) (empty, alone, learner *topology.Map) {
	t.Helper()
	empty = Apply(t, NewMap(1, 2), Register("n1", "s1", 1), Register("n2", "s2", 1))
	alone = Apply(t, empty, state.Plan{Term: Term, Desired: []state.PlannedNodes{{Partition: 0, Nodes: []string{"n1"}}}})
	planned := Apply(t, alone, state.Plan{Term: Term, Desired: []state.PlannedNodes{{Partition: 0, Nodes: []string{"n1", "n2"}}}})
	learner = Apply(t, planned, state.Move{Term: Term, Steps: state.NextMoves(planned, state.Attendance{})})
	return empty, alone, learner
}

// Member returns the copy on the node, which must exist.
func Member(t *testing.T, p *topology.Partition, node string) topology.Member {
	t.Helper()
	c, ok := p.MemberOf(node)
	if !ok {
		t.Fatalf("%s has no copy of %s", node, p.ID)
	}
	return c
}

// FourNodes returns a map of 4 partitions with 3 copies each on n1 to n3,
// settled as planned. n4 has joined since.
func FourNodes(t testing.TB) *topology.Map {
	t.Helper()
	m := Apply(t, NewMap(4, 3), Register("n1", "s1", 1), Register("n2", "s2", 1), Register("n3", "s3", 1))
	changes, err := state.Replan(m, Nodes("n1", "n2", "n3"))
	if err != nil {
		t.Fatal(err)
	}
	return Apply(t, m, state.Plan{Term: Term, Desired: changes}, Register("n4", "s4", 1))
}

// Lose ends the sessions of the nodes.
func Lose(m *topology.Map, t testing.TB, ids ...string) *topology.Map {
	t.Helper()
	for _, id := range ids {
		m = Apply(t, m, state.EndSession{Term: Term, Sessions: []state.Session{{Node: id, Incarnation: m.Node(id).Incarnation}}})
	}
	return m
}

// Planned returns a map in which a fourth node has joined three, with a plan
// that uses it.
func Planned(t testing.TB) *topology.Map {
	t.Helper()
	m := FourNodes(t)
	changes, err := state.Replan(m, Nodes("n1", "n2", "n3", "n4"))
	if err != nil {
		t.Fatal(err)
	}
	return Apply(t, m, state.Plan{Term: Term, Desired: changes})
}

// Settle applies the steps of the controller until nothing is left to do.
// Copies and hand-overs complete at once.
func Settle(t testing.TB, m *topology.Map) *topology.Map {
	t.Helper()
	return repeat(t, m, func(m *topology.Map) *topology.Map {
		changes, err := state.Replan(m, state.Placeable(m, state.Attendance{}))
		if err != nil {
			t.Fatal(err)
		}
		return step(t, Apply(t, m, state.Plan{Term: Term, Desired: changes}))
	})
}

// Arrive is like Settle, but keeps the current plan.
func Arrive(t testing.TB, m *topology.Map) *topology.Map {
	t.Helper()
	return repeat(t, m, func(m *topology.Map) *topology.Map { return step(t, m) })
}

func repeat(t testing.TB, m *topology.Map, f func(*topology.Map) *topology.Map) *topology.Map {
	t.Helper()
	for range 100 {
		before := m
		if m = f(m); m == before {
			return m
		}
	}
	t.Fatal("the moves do not end")
	return nil
}

func step(t testing.TB, m *topology.Map) *topology.Map {
	t.Helper()
	m = Apply(t, m, state.Move{Term: Term, Steps: state.NextMoves(m, state.Attendance{})})
	for i := range m.Partitions {
		p := &m.Partitions[i]
		for _, c := range p.Members {
			if m.Present(c) {
				m = Apply(t, m, state.Acknowledge{Partition: i, Member: c})
			}
		}
		p = &m.Partitions[i]
		if to := topology.PlannedPrimary(p); to != p.Primary && topology.Situation(m).Partitions[i].Primary >= 0 && slices.ContainsFunc(p.InSync, func(c topology.Member) bool { return c.Node == to && m.Present(c) }) {
			m = Apply(t, m, state.Transfer{TransferRequest: state.TransferRequest{Partition: i, Epoch: p.Epoch, From: p.Primary, To: to}})
		}
	}
	return m
}

// Nodes returns nodes of weight 1 for a plan.
func Nodes(ids ...string) []placement.Node {
	nodes := make([]placement.Node, len(ids))
	for i, id := range ids {
		nodes[i] = placement.Node{ID: id, Weight: 1}
	}
	return nodes
}

// Volatile returns the registration of a node that keeps its data in memory.
// run identifies its process.
func Volatile(c state.Register, run string) state.Register {
	c.Node.Store = state.VolatilePrefix + c.Node.ID + "-" + run
	return c
}

// ApplyTo applies the command as Raft does.
func ApplyTo(machine *state.Machine, c state.Command) (state.Result, error) {
	data, err := state.Encode(c)
	if err != nil {
		return state.Result{}, err
	}
	verdict := machine.Apply(&raft.Log{Term: Term, Data: data}).(state.Result)
	return verdict, verdict.Err()
}
