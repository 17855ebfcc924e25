package state

import (
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// maxRemoved limits how many removed nodes the map remembers.
const maxRemoved = 1024

// Drain starts or cancels the drain of a node.
type Drain struct {
	Node string `json:"node"`
	// RaftID is that of the intended node. The command does not affect a later node
	// with the same ID. "" means the current node.
	RaftID string `json:"raft_id,omitempty"`
	Drain  bool   `json:"drain"`
}

func (Drain) kind() commandKind { return kindDrain }

func (c Drain) apply(m *topology.Map, _ uint64) (*topology.Map, Result) {
	n, bad := NodeMeant(m, c.Node, c.RaftID)
	if n == nil {
		return m, bad
	}
	if n.Draining == c.Drain {
		return m, Result{}
	}
	if others := placeableNodes(m, n.ID); c.Drain && others < m.Config.ReplicationFactor {
		return m, refuse(fault.CodeRefusedChange, "%d copies of each partition need as many nodes that are up and not drained, but without %s there are only %d: add a node first, or reduce the replication factor",
			m.Config.ReplicationFactor, n.ID, others)
	}
	changed := *n
	changed.Draining = c.Drain
	e := newEdit(m)
	e.putNode(changed)
	return e.result(), Result{}
}

// placeableNodes counts the nodes that are up and not drained, except for the given one.
func placeableNodes(m *topology.Map, except string) int {
	count := 0
	for _, n := range m.Nodes {
		if n.Alive && !n.Draining && n.ID != except {
			count++
		}
	}
	return count
}

// SetWeight changes the weight of a node.
type SetWeight struct {
	Node   string `json:"node"`
	Weight int    `json:"weight"`
}

func (SetWeight) kind() commandKind { return kindWeight }

func (c SetWeight) apply(m *topology.Map, _ uint64) (*topology.Map, Result) {
	n, bad := NodeAt(m, c.Node)
	if n == nil {
		return m, bad
	}
	if c.Weight < 1 || c.Weight > MaxWeight {
		return m, refuse(fault.CodeBadRequest, "weight %d is out of range: use 1 to %d, or drain the node", c.Weight, MaxWeight)
	}
	if n.Weight == c.Weight {
		return m, Result{}
	}
	changed := *n
	changed.Weight = c.Weight
	e := newEdit(m)
	e.putNode(changed)
	return e.result(), Result{}
}

// Remove permanently removes a node. A running node must have no copies. A node
// that is down is removed with its copies, but never with the last complete one.
type Remove struct {
	Node string `json:"node"`
	// RaftID works like that of a Drain.
	RaftID string `json:"raft_id,omitempty"`
}

func (Remove) kind() commandKind { return kindRemove }

func (c Remove) apply(m *topology.Map, _ uint64) (*topology.Map, Result) {
	n, bad := NodeMeant(m, c.Node, c.RaftID)
	if n == nil {
		if m != nil && slices.ContainsFunc(m.Removed, func(gone topology.RemovedNode) bool { return c.did(m, gone) }) {
			return m, Result{}
		}
		return m, bad
	}
	var held, last []string
	for i := range m.Partitions {
		p := &m.Partitions[i]
		if _, ok := p.MemberOf(n.ID); !ok {
			continue
		}
		held = append(held, p.ID)
		if !slices.ContainsFunc(p.InSync, func(copied topology.Member) bool { return copied.Node != n.ID }) {
			last = append(last, p.ID)
		}
	}
	switch {
	case n.Alive && len(held) > 0:
		return m, refuse(fault.CodeRefusedChange, "%s is up and still holds %d copies (%s): drain it first", n.ID, len(held), someOf(held))
	case len(last) > 0:
		return m, refuse(fault.CodeRefusedChange, "%s has the last complete copy of %s: start the node again, or accept the data loss first", n.ID, someOf(last))
	}
	e := newEdit(m)
	e.removeNode(*n)
	return e.result(), Result{}
}

// did reports whether this earlier removal was the requested one: it has the same Raft
// ID, or the same node ID if no node has that ID now.
func (c Remove) did(m *topology.Map, gone topology.RemovedNode) bool {
	return gone.RaftID == c.RaftID || gone.ID == c.Node && m.Node(c.Node) == nil
}

// Servers returns the Raft IDs of the removed nodes that the command means. There are none
// while the map does not show the removal.
func (c Remove) Servers(m *topology.Map) []string {
	var servers []string
	for _, gone := range m.Removed {
		if c.did(m, gone) {
			servers = append(servers, gone.RaftID)
		}
	}
	return servers
}

// someOf lists the first three names.
func someOf(names []string) string { return firstOf(names, 3) }

func firstOf(names []string, shown int) string {
	if len(names) <= shown {
		return strings.Join(names, ", ")
	}
	return strings.Join(names[:shown], ", ") + ", ..."
}

// AcceptDataLoss makes a node the primary of a partition although it has no
// complete copy, because every node that has one is gone.
type AcceptDataLoss struct {
	Partition int    `json:"partition"`
	Epoch     uint64 `json:"epoch"`
	Node      string `json:"node"`
}

func (AcceptDataLoss) kind() commandKind { return kindForce }

func (c AcceptDataLoss) apply(m *topology.Map, _ uint64) (*topology.Map, Result) {
	p, bad := partitionAt(m, c.Partition)
	if p == nil {
		return m, bad
	}
	n, bad := NodeAt(m, c.Node)
	if n == nil {
		return m, bad
	}
	switch {
	case p.Epoch != c.Epoch:
		return m, refuse(fault.CodeStale, "%s is at epoch %d, not %d", p.ID, p.Epoch, c.Epoch)
	case !n.Alive:
		return m, refuse(fault.CodeRefusedChange, "%s is down: choose a node that is up", n.ID)
	case slices.ContainsFunc(p.InSync, m.Present):
		return m, refuse(fault.CodeRefusedChange, "%s still has a complete copy on a node that is up: no data needs to be lost", p.ID)
	}
	e := newEdit(m)
	e.force(c.Partition, *n)
	return e.result(), Result{}
}

// nodesShown limits the list of nodes in the refusal of an unknown one.
const nodesShown = 12

// NodeAt returns the node, or nil and the refusal.
func NodeAt(m *topology.Map, id string) (*topology.Node, Result) {
	if m == nil {
		return nil, refuse(fault.CodeNoCluster, "")
	}
	n := m.Node(id)
	if n == nil {
		return nil, refuse(fault.CodeNoNode, "%q: the nodes are %s", id, firstOf(nodeIDs(m), nodesShown))
	}
	return n, Result{}
}

// NodeMeant returns the node if it has this Raft ID; "" accepts any. Otherwise it
// returns nil and the refusal.
func NodeMeant(m *topology.Map, id, raftID string) (*topology.Node, Result) {
	n, bad := NodeAt(m, id)
	if n != nil && raftID != "" && n.RaftID != raftID {
		return nil, refuse(fault.CodeStale, "%s now has the Raft ID %s, not %s", id, n.RaftID, raftID)
	}
	return n, bad
}

func nodeIDs(m *topology.Map) []string {
	ids := make([]string, len(m.Nodes))
	for i, n := range m.Nodes {
		ids[i] = n.ID
	}
	return ids
}
