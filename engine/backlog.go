package engine

import (
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/internal/copies"
	"github.com/skshohagmiah/clusterkit/engine/partition"
)

// When a learner begins to catch up, the entries that the log already holds are
// sent at the throttled rate for copies, like a snapshot. Newer entries are not
// throttled. Otherwise a learner would never catch up if clients write faster
// than the throttle allows.

// catchesUp reports whether the member is a learner that has not yet received
// all entries that the log held when it began.
func (r *Replica) catchesUp(to partition.Member) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if slices.Contains(r.sm.View().InSync, to) {
		delete(r.backlogs, to)
		return false
	}
	end, known := r.backlogs[to]
	if !known {
		if r.backlogs == nil {
			r.backlogs = map[partition.Member]uint64{}
		}
		end = r.sm.Last().LSN
		r.backlogs[to] = end
	}
	return end > 0
}

// nextAtRate works like next, but returns no entries while the throttled rate
// is used up.
func (r *Replica) nextAtRate(to partition.Member) (partition.Message, bool) {
	n := r.node
	wait := n.copies.Debt()
	if wait > 0 && r.lacksCopies() {
		wait = 0
	}
	r.mu.Lock()
	r.sm.Hold(to, wait > 0)
	r.mu.Unlock()
	if wait > 0 {
		time.AfterFunc(wait, func() {
			n.peers.ready(r.id, to)
			n.peers.flush(true)
		})
	}
	m, _, ok := r.next(to, true, min(n.config.MaxBatchBytes, n.copies.ChunkBytes()))
	if !ok || len(m.Entries) == 0 {
		return m, ok
	}
	size := 0
	for i := range m.Entries {
		size += len(m.Entries[i].Data)
	}
	n.copies.Sent(size)
	r.mu.Lock()
	defer r.mu.Unlock()
	if end, known := r.backlogs[to]; known && m.Entries[len(m.Entries)-1].LSN >= end {
		r.backlogs[to] = 0
	}
	return m, true
}

// lacksCopies reports whether the partition accepts no writes until a learner
// is in sync.
func (r *Replica) lacksCopies() bool {
	m := r.node.cluster.Map()
	return copies.Complete(m, &m.Partitions[r.id]) < m.Config.MinInSync
}
