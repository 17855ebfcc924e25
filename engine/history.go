package engine

import (
	"errors"
	"iter"
	"math"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/engine/wal"
)

// ErrHistoryGone is returned when the log no longer continues from a position, because
// its older entries were deleted.
var ErrHistoryGone = errors.New("the log no longer has these entries")

// Head returns the position of the last committed entry.
func (r *Replica) Head() partition.Position {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.sm.CommitPosition()
}

// After returns committed entries that follow a position, in order. There are none if the
// position is the last committed one. The error matches [ErrHistoryGone].
func (r *Replica) After(p partition.Position) ([]partition.Entry, error) {
	head, holds, entries := r.recent(p)
	switch {
	case p == head:
		return nil, nil
	case p.LSN > head.LSN && p.Epoch >= head.Epoch:
		return nil, nil // this replica has not heard of the commit yet
	case !holds:
		return nil, ErrHistoryGone
	}
	if len(entries) == 0 {
		read, err := r.node.commitLog.log.Read(r.id, p.LSN+1, r.node.config.MaxBatchBytes)
		if errors.Is(err, wal.ErrTruncated) {
			return nil, ErrHistoryGone
		}
		if err != nil {
			return nil, err
		}
		for _, e := range read {
			entries = append(entries, partition.Entry(e))
		}
	}
	for i := range entries {
		if entries[i].LSN > head.LSN {
			return entries[:i], nil
		}
	}
	return entries, nil
}

// recent returns what the replica has in memory about a position, which comes from a client.
func (r *Replica) recent(p partition.Position) (head partition.Position, holds bool, after []partition.Entry) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.sm.CommitPosition(), r.sm.Holds(p), r.sm.Recent(p.LSN+1, r.node.config.MaxBatchBytes)
}

// Retained reads all committed entries that the log still has from the disk, in batches. The caller
// does not hold the lock.
func (r *Replica) Retained() iter.Seq2[[]partition.Entry, error] {
	return r.node.logged(r.id, r.node.commitLog.log.FirstLSN(r.id)-1, r.Head().LSN)
}

// EntriesFrom reads about maxBytes of entries from the disk, beginning at an LSN. They may be
// uncommitted. There are none if the log cannot provide the first.
func (r *Replica) EntriesFrom(lsn uint64, maxBytes int) (entries []partition.Entry) {
	read, _ := r.node.commitLog.log.Read(r.id, lsn, maxBytes)
	for _, e := range read {
		entries = append(entries, partition.Entry(e))
	}
	return entries
}

// uncommitted returns the entries at the end of the log that are not known to be committed.
func (r *Replica) uncommitted() []partition.Entry {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.sm.Recent(r.sm.Commit()+1, math.MaxInt)
}

// holds reports whether the log has the entry at this position, or starts right after it.
func (r *Replica) holds(p partition.Position) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.sm.Holds(p)
}
