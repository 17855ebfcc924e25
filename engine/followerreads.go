package engine

import (
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/engine/partition"
)

// noticeDelay is how long a Committed message waits to share a frame with other messages to the same
// node. A client that writes without a pause then causes no further frames.
const noticeDelay = 10 * time.Millisecond

// Current reports whether this replica has every entry that was committed before the call: it has
// passed each to [State.Commit], or at least to [State.Logged]. So a value that the caller has read
// before is the current one, unless such an entry has changed it since, or is about to.
//
// That is true for a primary with its lease, and for an in-sync follower with a read lease.
// Current takes no lock, and sends no message.
func (r *Replica) Current() bool {
	if epoch := r.serving.Load(); epoch != 0 {
		return r.Leased(epoch)
	}
	m := r.node.cluster.LeasedMap()
	if m == nil {
		return false
	}
	p := &m.Partitions[r.id]
	// completeIn is the epoch with whose primary the log has caught up. It is read after the map, because
	// it could otherwise describe an earlier replica of the partition on this node.
	return r.node.IsInSync(p) && r.completeIn.Load() == p.Epoch
}

// MayBeCurrent reports whether [Replica.Current] could be true. It reads no clock, and lets a caller
// skip a read that would be in vain.
func (r *Replica) MayBeCurrent() bool {
	if !r.node.clock.IsSet() {
		return false
	}
	if r.serving.Load() != 0 {
		return true
	}
	return r.completeIn.Load() != 0 && r.node.IsInSync(&r.node.cluster.Map().Partitions[r.id])
}

// HasReaders reports whether a follower may serve reads of the partition, now or soon.
func HasReaders(p *clusterkit.Partition) bool { return len(p.Members)+len(p.Departures) > 1 }

// IsInSync reports whether this node has an in-sync replica of the partition. Such a replica may serve reads.
func (n *Node) IsInSync(p *clusterkit.Partition) bool {
	for i := range p.InSync {
		if member := &p.InSync[i]; member.Node == n.self.Node {
			return member.Store == n.self.Store
		}
	}
	return false
}

// followLog passes new entries of the log to the application, and then publishes whether the log is
// complete. The caller holds the lock, and has not acknowledged the entries yet.
func (r *Replica) followLog(writes []partition.Write) {
	for i := range writes {
		if entries := writes[i].Entries; len(entries) > 0 {
			r.state.Logged(entries)
		}
	}
	if epoch := r.sm.CompleteIn(); epoch != r.completeIn.Load() {
		r.completeIn.Store(epoch)
	}
}
