package migration

import (
	"fmt"
	"time"
)

// Phase is a phase in copying a partition to a new replica.
type Phase string

// The phases, in order. If the log still has everything that the replica
// misses, the copy begins with CatchingUp. A copy that falls too far behind
// returns to Waiting.
const (
	// Waiting: the transfer of the snapshot or of the log has not started.
	Waiting Phase = "waiting"
	// Copying: the replica is receiving a snapshot.
	Copying Phase = "copying snapshot"
	// CatchingUp: the replica is receiving the primary's log.
	CatchingUp Phase = "catching up by log"
	// Comparing: the replica has nearly caught up, and its digest is compared
	// with the primary's.
	Comparing Phase = "comparing digests"
	// InSync: the replica is complete and counts towards the quorum.
	InSync Phase = "in sync"
)

// Phases lists all phases in order.
var Phases = []Phase{Waiting, Copying, CatchingUp, Comparing, InSync}

// Facts describe a copy. [Facts.Phase] derives its phase from them.
type Facts struct {
	// InSync: the partition map lists the replica as in sync.
	InSync bool
	// Needed: the primary has asked the replica to load a snapshot, and the
	// replica has not finished that.
	Needed bool
	// Slot: this copy may run now. Otherwise Ahead copies are before it in the
	// queue. Limit is the number of copies that may run at a time.
	Slot         bool
	Ahead, Limit int
	// Queued: the replica needs only the log, and waits for a slot.
	Queued bool
	// Paused: moves are paused, and the partition has enough replicas without
	// this one.
	Paused bool
	// Source is the node that sends the snapshot. Busy means that it already
	// sends the maximum number of snapshots.
	Source string
	Busy   bool
	// Stalled is the reason why no data arrive, and Unwritten the reason why
	// received data cannot be written. They are "" if there is no problem.
	Stalled, Unwritten string
	// Silent is the time since the source last sent data, while a request to it
	// is open.
	Silent time.Duration
	// Primary is the primary of the partition, or "" if there is none.
	Primary string
	// NoLease: this node holds no lease, for example because of a cut link.
	NoLease bool
	// Comparing: the primary is comparing the digests.
	Comparing bool
}

// The reason of a copy that only waits for its turn begins with AtLimit, or ends with SourceBusy.
const (
	AtLimit    = "this node has reached its concurrent migration limit"
	SourceBusy = "is already sending the maximum number of snapshots"
)

// silentAfter is how long a source may be silent before the copy is reported as
// waiting for it.
const silentAfter = 3 * time.Second

// Phase returns the phase of the copy, and the reason why it waits or "".
func (f Facts) Phase() (phase Phase, waiting string) {
	switch {
	case f.InSync:
		return InSync, ""
	case !f.Needed && f.Primary == "":
		return CatchingUp, "the partition has no primary"
	case !f.Needed && f.NoLease:
		return CatchingUp, fmt.Sprintf("this node holds no lease: check its links to the primary %s and to the other nodes", f.Primary)
	case f.Queued && f.Unwritten == "":
		return Waiting, fmt.Sprintf("%s (%d)", AtLimit, f.Limit)
	case !f.Needed && f.Comparing:
		return Comparing, f.Unwritten
	case !f.Needed:
		return CatchingUp, f.Unwritten
	case f.Paused:
		return Waiting, "moves are paused"
	case f.Busy:
		return Waiting, fmt.Sprintf("the source %s %s", f.Source, SourceBusy)
	case f.Unwritten != "":
		return Copying, f.Unwritten
	case f.Stalled != "" && f.Slot:
		return Copying, f.Stalled
	case f.Stalled != "":
		return Waiting, f.Stalled
	case !f.Slot:
		return Waiting, fmt.Sprintf("%s (%d), with %d ahead in the queue", AtLimit, f.Limit, f.Ahead)
	case f.Silent >= silentAfter:
		return Copying, fmt.Sprintf("the source %s has sent nothing for %v", f.Source, f.Silent.Truncate(time.Second))
	default:
		return Copying, ""
	}
}

// Applicant is a copy that needs a slot.
type Applicant struct {
	// Paused copies get no slot. Urgent copies belong to partitions that have too
	// few replicas to accept writes, so they start at once, even above the limit.
	Paused, Urgent bool
}

// Admit returns the indexes of the requests to start now, given limit slots of
// which taken are in use. Urgent requests always start.
func Admit(requests []Applicant, limit, taken int) []int {
	var admitted []int
	for i, r := range requests {
		if r.Urgent {
			admitted = append(admitted, i)
		}
	}
	for i, r := range requests {
		if !r.Urgent && !r.Paused && taken+len(admitted) < limit {
			admitted = append(admitted, i)
		}
	}
	return admitted
}
