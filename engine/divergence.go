package engine

import (
	"errors"
	"slices"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/engine/quarantine"
)

// A replica has diverged if its partition has continued without some of its entries, which may be the
// last copy of acknowledged writes. Following the primary would overwrite them, and a release would delete
// them. So the node suspends such a replica until the [preserver] has written it to the quarantine.

// divergence is the state of one replica for that. Only the reconcile goroutine uses it, apart from contradiction.
type divergence struct {
	// checked is the version of the last branch with which the replica was compared.
	checked uint64
	// forgotten is set if the cluster has forgotten this node, so that no branch applies to the replica.
	forgotten bool
	// contradiction is set when the primary has tried to replace a committed entry. That reveals a
	// divergence of which the map has no record, for example before protocol 6.
	contradiction atomic.Pointer[partition.ContradictionError]
	suspended     *suspension
}

// suspension is a diverged replica that waits for its quarantine file.
type suspension struct {
	replica *Replica
	// id identifies the replica in the quarantine.
	id string
	// rebuild is false if the replica can continue, because the primary will truncate the diverged entries.
	rebuild bool
	// saved is set when the data may be discarded.
	saved atomic.Bool
}

// suspendIfDiverged reports whether the replica must not follow this map, because it has diverged. The node
// follows the map again when that has changed.
func (n *Node) suspendIfDiverged(r *Replica, p *clusterkit.Partition) bool {
	d := &r.divergence
	if d.suspended == nil {
		branch, diverged := r.findDivergence(p)
		if !diverged {
			return false
		}
		d.suspended = n.suspend(r, p, branch)
	}
	s := d.suspended
	switch {
	case !s.saved.Load():
		return true
	case d.contradiction.Load() != nil:
		// The primary may still count on this incarnation, so the replica needs a new one.
		r.markCorrupt(d.contradiction.Swap(nil))
	case !s.rebuild || n.IsInSync(p):
		// It is in sync if an operator has chosen it, after all others were lost.
	case n.repairs.MayDelete(r.id):
		n.release(r)
		return true
	default:
		return true // the other replicas may still need its data
	}
	d.suspended = nil
	return false
}

// findDivergence returns the earliest point after which the partition lacks entries of this replica.
func (r *Replica) findDivergence(p *clusterkit.Partition) (earliest clusterkit.Branch, found bool) {
	d := &r.divergence
	if c := d.contradiction.Load(); c != nil {
		return clusterkit.Branch{LastEpoch: c.Common.Epoch, LastLSN: c.Common.LSN}, true
	}
	if d.forgotten {
		d.forgotten = false
		return clusterkit.Branch{Merged: true}, !r.node.IsInSync(p) // it stands for any point of the log
	}
	for _, b := range p.Branches {
		if b.Version <= d.checked {
			continue
		}
		d.checked = b.Version
		if r.node.IsInSync(p) || !r.divergesAt(b) {
			continue
		}
		if !found || branchPoint(b).Before(branchPoint(earliest)) {
			earliest, found = b, true
		}
	}
	return earliest, found
}

// divergesAt reports whether the log has entries that the partition gave up with this branch.
func (r *Replica) divergesAt(b clusterkit.Branch) bool {
	last := r.lastPosition()
	if !branchPoint(b).Before(last) {
		return false
	}
	if last.Epoch < b.Epoch {
		return true
	}
	// A later epoch usually shows that the replica has followed the branch. But if the Raft logs were rolled
	// back too, the cluster has used some epochs twice. Only the incarnation tells the two cases apart.
	self := clusterkit.Member{Node: r.node.self.Node, Store: r.node.self.Store, Incarnation: r.incarnation}
	return self.Incarnation < b.Version && !slices.Contains(b.Compared, self)
}

func branchPoint(b clusterkit.Branch) partition.Position {
	return partition.Position{Epoch: b.LastEpoch, LSN: b.LastLSN}
}

// suspend stops a diverged replica, and queues it for the quarantine if it has any writes after the branch.
func (n *Node) suspend(r *Replica, p *clusterkit.Partition, b clusterkit.Branch) *suspension {
	r.do((*partition.Replica).Suspend)
	after := branchPoint(b)
	last := r.lastPosition()
	s := &suspension{replica: r, rebuild: after.Before(r.Head()) || last.Epoch >= b.Epoch}

	committed := r.hasCommittedWrite(after)
	mayHaveFollowed := b.Merged && last.Epoch >= b.Epoch
	var loss quarantine.Loss
	switch {
	case !committed && !hasWrite(r.uncommitted(), after):
		s.saved.Store(true) // only no-ops have diverged
		return s
	case committed && !mayHaveFollowed && p.Forced == 0: // a loss that an operator has accepted deserves only a warning
		loss = quarantine.Certain
	case s.rebuild || b.Unconfirmed:
		loss = quarantine.Possible
	default:
		loss = quarantine.Unlikely
	}
	n.preserver.add(s, quarantine.Replica{Partition: r.id, Loss: loss, After: after, Last: last})
	return s
}

// hasCommittedWrite reports whether the replica has committed more than no-ops after a position. If the log
// no longer reaches back that far, it assumes so.
func (r *Replica) hasCommittedWrite(after partition.Position) bool {
	head := r.Head()
	if !after.Before(head) {
		return false
	}
	if !r.holds(after) {
		return true
	}
	for entries, err := range r.node.logged(r.id, after.LSN, head.LSN) {
		if err != nil || hasWrite(entries, after) {
			return true
		}
	}
	return false
}

func hasWrite(entries []partition.Entry, after partition.Position) bool {
	return slices.ContainsFunc(entries, func(e partition.Entry) bool { return len(e.Data) > 0 && after.Before(e.Position()) })
}

func (r *Replica) lastPosition() partition.Position {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.sm.Last()
}

// reportContradiction passes the fatal error of the state machine to the reconcile goroutine. The caller
// holds the lock.
func (r *Replica) reportContradiction(fatal error) {
	contradiction, _ := errors.AsType[*partition.ContradictionError](fatal)
	r.divergence.contradiction.Store(contradiction)
	signal(r.node.dropped)
}
