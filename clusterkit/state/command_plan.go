package state

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// Plan records the planned nodes of partitions. Partitions without copies are
// assigned in the same entry.
type Plan struct {
	Term    uint64         `json:"term"`
	Desired []PlannedNodes `json:"desired"`
}

// PlannedNodes are the nodes on which a partition is wanted, with the primary first.
type PlannedNodes struct {
	Partition int      `json:"partition"`
	Nodes     []string `json:"nodes"`
	// Diverted are the diversions that Nodes include.
	Diverted []topology.Diversion `json:"diverted,omitempty"`
	// Before, if set, is the plan that the partition must still have. It protects a concurrent manual move.
	Before []string `json:"before,omitempty"`
}

func (Plan) kind() commandKind { return kindDesire }

func (c Plan) apply(m *topology.Map, term uint64) (*topology.Map, Result) {
	if refused := refusePlan(m, c.Term, term); refused.Code != fault.CodeOK {
		return m, refused
	}
	e := newEdit(m)
	for _, d := range c.Desired {
		if d.Partition < 0 || d.Partition >= len(m.Partitions) {
			continue
		}
		p := &e.partitions[d.Partition]
		if d.Before != nil && !slices.Equal(p.Desired, d.Before) {
			continue
		}
		if !slices.Equal(p.Desired, d.Nodes) || !slices.Equal(p.Diverted, d.Diverted) {
			setPlan(e.partition(d.Partition), d.Nodes, d.Diverted)
		}
		if !IsAssigned(&e.partitions[d.Partition]) {
			e.assign(d.Partition, "first assignment")
		}
	}
	e.assignLost()
	return e.result(), Result{}
}

// Move makes and releases copies as planned. It skips steps whose partition has
// changed since the decision.
type Move struct {
	Term  uint64 `json:"term"`
	Steps []Step `json:"steps"`
}

// Step assigns a new copy to a node, or releases a copy.
type Step struct {
	Partition int    `json:"partition"`
	Epoch     uint64 `json:"epoch"`
	Version   uint64 `json:"version"`
	// Learner is the node that gets the new copy. It is "" in a release.
	Learner string `json:"learner,omitempty"`
	// Release is the copy to release.
	Release topology.Member `json:"release,omitzero"`
}

func (Move) kind() commandKind { return kindMoves }

func (c Move) apply(m *topology.Map, term uint64) (*topology.Map, Result) {
	if refused := refusePlan(m, c.Term, term); refused.Code != fault.CodeOK {
		return m, refused
	}
	e := newEdit(m)
	for _, step := range c.Steps {
		p, _ := partitionAt(m, step.Partition)
		if p == nil || p.Epoch != step.Epoch || p.Version != step.Version {
			continue
		}
		if step.Learner != "" {
			e.addLearner(step.Partition, step.Learner)
		} else {
			e.release(step.Partition, step.Release)
		}
	}
	return e.result(), Result{}
}

func (e *edit) addLearner(i int, nodeID string) {
	n := e.node(nodeID)
	if n == nil || !n.Alive {
		return
	}
	if _, ok := CopyOn(&e.partitions[i], nodeID, n.Store); ok {
		return
	}
	p := e.partition(i)
	touch(p, "copy assigned to "+nodeID)
	p.Members = append(slices.Clone(p.Members), topology.Member{Node: nodeID, Store: n.Store, Incarnation: p.Version})
}

// release never removes the copy of the primary or the last in-sync copy that is up.
func (e *edit) release(i int, released topology.Member) {
	p := &e.partitions[i]
	rest := withoutMember(p.InSync, released)
	if released.Node == p.Primary || !p.IsMember(released) || !slices.ContainsFunc(rest, e.present) {
		return
	}
	p = e.partition(i)
	touch(p, "copy on "+released.Node+" released")
	p.Members = withoutMember(p.Members, released)
	p.InSync = rest
}

// refusePlan refuses decisions from an earlier term.
func refusePlan(m *topology.Map, decided, term uint64) Result {
	switch {
	case m == nil:
		return refuse(fault.CodeNoCluster, "")
	case decided != term:
		return refuse(fault.CodeStale, "decided in term %d, not %d", decided, term)
	default:
		return Result{}
	}
}
