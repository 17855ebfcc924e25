package engine

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/engine/partition"
)

// Appended names an entry that a primary on this node has appended.
type Appended struct {
	Replica *Replica
	partition.Position
}

// barrier holds back the commits of one partition until an entry of another partition is committed. That
// keeps the writes of a pipeline in order: see [partition.Replica.AddBarrier].
type barrier struct {
	// blocked is the primary whose commits wait. epoch and lsn are those of the first entry that waits.
	blocked    *Replica
	epoch, lsn uint64
	// awaited is the entry in the other partition.
	awaited Appended
	// next links the barriers of an [Outbox].
	next *barrier
}

// CommitAfter keeps the entries that this primary appends from now on from being committed before an entry
// of another partition. Both are still written and sent at once, so they can be part of one group commit.
// An entry can only wait for an earlier one, so there is no deadlock.
//
// The barrier also ends if the wait for the other entry ends with ErrOutcomeUnknown. That happens, for
// example, after two seconds in which its partition commits nothing, so that this one does not stall too.
// The caller holds no lock of a replica.
func (r *Replica) CommitAfter(epoch uint64, earlier Appended) {
	other := earlier.Replica
	r.mu.Lock()
	if _, _, err := r.Last(epoch); err != nil {
		r.mu.Unlock()
		return
	}
	b := &barrier{blocked: r, epoch: epoch, lsn: r.sm.AddBarrier(), awaited: earlier}
	r.unreceivedBarriers = append(r.unreceivedBarriers, b)
	r.mu.Unlock()

	other.mu.Lock()
	waits := !other.hasDecided(earlier.Position)
	if waits {
		other.barriers = append(other.barriers, b)
	}
	other.mu.Unlock()
	if !waits {
		var o Outbox
		b.remove(&o)
		r.node.Flush(&o)
	}
}

// hasDecided reports whether an entry that this node has appended as the primary is committed, or
// its outcome is unknown. The caller holds the lock.
func (r *Replica) hasDecided(entry partition.Position) bool {
	_, epoch := r.sm.Role()
	return epoch != entry.Epoch || r.sm.Commit() >= entry.LSN
}

// releaseBarriers passes the barriers that need not wait any longer to an outbox. They cannot be removed
// here, because that takes the locks of other replicas. The caller holds the lock.
func (r *Replica) releaseBarriers(o *Outbox) {
	stuck := r.sm.Stuck()
	r.barriers = slices.DeleteFunc(r.barriers, func(b *barrier) bool {
		switch {
		case r.hasDecided(b.awaited.Position):
		case stuck:
			r.answerWrites(b.awaited.LSN, ErrOutcomeUnknown)
		default:
			return false
		}
		o.release(b)
		return true
	})
}

// remove lets the partition with the barrier commit again. The caller holds no lock of a replica.
func (b *barrier) remove(o *Outbox) {
	b.blocked.during(o, func(sm *partition.Replica) {
		sm.RemoveBarrier(b.epoch, b.lsn)
		b.forget()
	})
}

// forget stops [Replica.Received] from waiting for the barrier. The caller holds the lock of b.blocked.
func (b *barrier) forget() {
	if i := slices.Index(b.blocked.unreceivedBarriers, b); i >= 0 {
		b.blocked.unreceivedBarriers = slices.Delete(b.blocked.unreceivedBarriers, i, i+1)
	}
}

// IsBehindBarrier reports whether the entry follows one of another partition, which a follower may still lack.
func (a Appended) IsBehindBarrier() bool { return a.Replica.barrierBefore(a.Epoch, a.LSN) != nil }

// barrierBefore returns the oldest of the unreceived barriers before an entry, or nil.
func (r *Replica) barrierBefore(epoch, lsn uint64) *barrier {
	r.mu.Lock()
	defer r.mu.Unlock()
	i := slices.IndexFunc(r.unreceivedBarriers, func(b *barrier) bool { return b.epoch == epoch })
	if i < 0 || r.unreceivedBarriers[i].lsn > lsn {
		return nil
	}
	return r.unreceivedBarriers[i]
}

func (o *Outbox) release(b *barrier) {
	b.next = o.released
	o.released = b
}

func (o *Outbox) takeReleased() *barrier {
	b := o.released
	o.released = b.next
	return b
}
