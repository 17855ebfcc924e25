package engine

import (
	"iter"
	"math"

	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
)

// These methods let an application build its state again. The caller does not hold the lock
// of the replica.

// Logged reads committed entries from the disk, after one LSN and through another, in
// batches. It ends with an error if the log no longer has them.
func (r *Replica) Logged(after, through uint64) iter.Seq2[[]partition.Entry, error] {
	return r.node.logged(r.id, after, through)
}

// Uncommitted returns the entries at the end of the log that are not known to be committed.
func (r *Replica) Uncommitted() []partition.Entry {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.sm.Recent(r.sm.Commit()+1, math.MaxInt)
}

// Holds reports whether the log has the entry at this position, or starts right after it.
func (r *Replica) Holds(p partition.Position) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.sm.Holds(p)
}
