package engine

import "github.com/skshohagmiah/clusterkit/internal/engine/partition"

// Blocked returns the reason why this node accepts no writes for a partition
// that it leads according to the map, or "" if it does.
func (n *Node) Blocked(id uint32) (reason string) {
	r := n.Replica(id)
	if r == nil && n.storage.Damaged(id) != nil {
		return "the copy of the primary is damaged"
	}
	if r == nil {
		return "the new primary is starting"
	}
	if err := n.CheckRoom(id, ForData); err != nil {
		return err.Error()
	}
	r.do(func(sm *partition.Replica) { reason = sm.Blocked() })
	if reason == "" && !n.clock.now.isSet() {
		return "the primary waits for the time of the other nodes"
	}
	return reason
}
