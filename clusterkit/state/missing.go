package state

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// MissingReplicas counts the partitions that are planned on a node, and whose data it does not have
// yet. blocked are those that it cannot copy until another node starts, or moves are resumed.
func MissingReplicas(m *topology.Map, nodeID, store string) (copyable, blocked int) {
	// A node has a limited number of learners, and the other partitions queue behind them.
	var queued, blockedLearners int
	for i := range m.Partitions {
		p := &m.Partitions[i]
		if HasInSync(p, nodeID, store) {
			continue
		}
		_, isLearner := CopyOn(p, nodeID, store)
		isBlocked := !canCopy(m, p, isLearner)
		if isLearner && isBlocked && !topology.CopiesPaused(m, p) {
			blockedLearners++
		}
		switch {
		case !slices.Contains(p.Desired, nodeID):
		case isBlocked:
			blocked++
		case isLearner:
			copyable++
		default:
			queued++
		}
	}
	if blockedLearners > 0 && blockedLearners >= topology.Situation(m).CopiesPerNode {
		return copyable, blocked + queued
	}
	return copyable + queued, blocked
}

// MissingRedundancy counts the partitions that lack replicas, and that a new node can supply. The moves
// of a rebalance do not count, because their data is already safe.
func MissingRedundancy(m *topology.Map, nodeID, store string) (count int) {
	wanted := min(m.Config.ReplicationFactor, placeableNodes(m, ""))
	for i := range m.Partitions {
		p := &m.Partitions[i]
		_, isLearner := CopyOn(p, nodeID, store)
		isPlanned := slices.Contains(p.Desired, nodeID)
		awaitsPlan := len(p.Desired) < wanted && !m.Paused
		lacksReplicas := topology.LiveInSync(m, p) < wanted && !HasInSync(p, nodeID, store)
		if lacksReplicas && (isPlanned || awaitsPlan) && canCopy(m, p, isLearner) {
			count++
		}
	}
	return count
}

// LastReplicas counts the partitions that have only one in-sync replica, and are being copied to other
// nodes than this one. A node that has restarted during a move can be the cause, although it is not planned.
func LastReplicas(m *topology.Map, nodeID string) (count int) {
	isUp := func(id string) bool { return m.Node(id) != nil && m.Node(id).Alive }
	for i := range m.Partitions {
		p := &m.Partitions[i]
		if topology.LiveInSync(m, p) != 1 || slices.Contains(p.Desired, nodeID) || len(p.Desired) < 2 || topology.CopiesPaused(m, p) {
			continue
		}
		if slices.ContainsFunc(p.Desired, func(id string) bool { return isUp(id) && !HasInSync(p, id, m.Node(id).Store) }) {
			count++
		}
	}
	return count
}

// canCopy reports whether a partition has a source, and no pause holds a node's copy back.
func canCopy(m *topology.Map, p *topology.Partition, isLearner bool) bool {
	switch {
	case topology.LiveInSync(m, p) == 0, topology.CopiesPaused(m, p):
		return false
	case !m.Paused, isLearner:
		return true
	default:
		running := len(ReplicasOf(m, p)) + 1 // with the primary
		return running < len(p.Desired)
	}
}
