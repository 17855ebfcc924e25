package engine

import (
	"github.com/skshohagmiah/clusterkit/engine/internal/copies"
	"github.com/skshohagmiah/clusterkit/engine/partition"
)

const waitsForTime = "the primary is waiting to synchronize its clock with the other nodes"

// Blocked returns the reason why this node accepts no writes for a partition
// that it leads according to the map, or "" if it does.
func (n *Node) Blocked(id uint32) (reason string) {
	r := n.Replica(id)
	if r == nil && n.storage.Damaged(id) != nil {
		return "the primary replica is corrupted"
	}
	if r == nil {
		return "the new primary is starting"
	}
	if err := n.CheckRoom(id, ForData); err != nil {
		return err.Error()
	}
	r.do(func(sm *partition.Replica) { reason = sm.Blocked() })
	if reason == "" && !n.clock.IsSet() {
		return waitsForTime
	}
	return reason
}

// obstacle returns why a primary has just refused a request. Only the replica knows that. The
// map still shows dead nodes as up while the control plane has no majority.
func (r *Replica) obstacle() string {
	r.mu.Lock()
	r.wake()
	reason := r.sm.Obstacle()
	r.mu.Unlock()
	switch {
	case reason != "":
		return reason
	case !r.node.clock.IsSet():
		return waitsForTime
	case r.node.storage.Busy():
		return "its storage has not caught up with its log"
	default:
		return "it was not ready for this request: retry"
	}
}

// HasOutage reports whether the map shows a partition with too few replicas for writes.
func (n *Node) HasOutage() bool {
	m := n.cluster.Map()
	if m == nil {
		return true
	}
	for i := range m.Partitions {
		if copies.Complete(m, &m.Partitions[i]) < m.Config.MinInSync {
			return true
		}
	}
	return false
}
