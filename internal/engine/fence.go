package engine

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
)

// Appended names an entry that a primary on this node has appended.
type Appended struct {
	Replica *Replica
	partition.Position
}

// fence is a [partition.Replica.Fence] that lasts until an entry of another partition is committed.
type fence struct {
	// in has the fence, with the epoch and the number that name it there.
	in         *Replica
	epoch, lsn uint64
	// awaited is the entry in the other partition.
	awaited Appended
	// next links the fences of an [Outbox].
	next *fence
}

// CommitAfter keeps the entries that this primary appends from now on from being committed before
// an entry of another partition. Both are still written and sent at once, so they share the writes to
// the disks. An entry can only wait for an earlier one, so there is no deadlock.
//
// The order ends if the wait for the other entry ends with ErrOutcomeUnknown. That also happens
// after two seconds in which its partition commits nothing, so that this one does not stop too.
// The caller holds no lock of a replica.
func (r *Replica) CommitAfter(epoch uint64, earlier Appended) {
	other := earlier.Replica
	r.mu.Lock()
	if _, _, err := r.Last(epoch); err != nil {
		r.mu.Unlock()
		return
	}
	f := &fence{in: r, epoch: epoch, lsn: r.sm.Fence(), awaited: earlier}
	r.unreceivedFences = append(r.unreceivedFences, f)
	r.mu.Unlock()

	other.mu.Lock()
	waits := !other.hasDecided(earlier.Position)
	if waits {
		other.fences = append(other.fences, f)
	}
	other.mu.Unlock()
	if !waits {
		var o Outbox
		f.remove(&o)
		r.node.Flush(&o)
	}
}

// hasDecided reports whether an entry that this node has appended as the primary is committed, or
// its outcome is unknown. The caller holds the lock.
func (r *Replica) hasDecided(entry partition.Position) bool {
	_, epoch := r.sm.Role()
	return epoch != entry.Epoch || r.sm.Commit() >= entry.LSN
}

// releaseFences passes the fences that need not wait any longer to an outbox. They cannot be removed
// here, because that takes the locks of other replicas. The caller holds the lock.
func (r *Replica) releaseFences(o *Outbox) {
	stuck := r.sm.Stuck()
	r.fences = slices.DeleteFunc(r.fences, func(f *fence) bool {
		switch {
		case r.hasDecided(f.awaited.Position):
		case stuck:
			r.answerWrites(f.awaited.LSN, ErrOutcomeUnknown)
		default:
			return false
		}
		o.release(f)
		return true
	})
}

// remove lets the partition with the fence commit again. The caller holds no lock of a replica.
func (f *fence) remove(o *Outbox) {
	f.in.during(o, func(sm *partition.Replica) {
		sm.Unfence(f.epoch, f.lsn)
		f.forget()
	})
}

// forget stops [Replica.Received] from waiting for the fence. The caller holds the lock of f.in.
func (f *fence) forget() {
	if i := slices.Index(f.in.unreceivedFences, f); i >= 0 {
		f.in.unreceivedFences = slices.Delete(f.in.unreceivedFences, i, i+1)
	}
}

// IsFenced reports whether the entry follows one of another partition, which a follower may still lack.
func (a Appended) IsFenced() bool { return a.Replica.fenceBefore(a.Epoch, a.LSN) != nil }

// fenceBefore returns the oldest of the unreceived fences before an entry, or nil.
func (r *Replica) fenceBefore(epoch, lsn uint64) *fence {
	r.mu.Lock()
	defer r.mu.Unlock()
	i := slices.IndexFunc(r.unreceivedFences, func(f *fence) bool { return f.epoch == epoch })
	if i < 0 || r.unreceivedFences[i].lsn > lsn {
		return nil
	}
	return r.unreceivedFences[i]
}

func (o *Outbox) release(f *fence) {
	f.next = o.released
	o.released = f
}

func (o *Outbox) takeReleased() *fence {
	f := o.released
	o.released = f.next
	return f
}
