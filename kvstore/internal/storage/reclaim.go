package storage

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"
)

const (
	// If at most 1/leftoverShare of the deleted data survives a compaction, it is not worth another.
	leftoverShare = 16
	// maxDoublings limits the delay between attempts to reclaim space, to about
	// ten minutes by default.
	maxDoublings = 6
)

// worthReclaiming reports whether enough data were deleted to rewrite all tables.
// Badger only marks keys as deleted. Their space becomes free when a compaction
// processes the mark together with the data, and Badger compacts a level only when
// it has grown.
func (s *Store) worthReclaiming() bool {
	deleted := totalBytes(s.cleanupState().toCompact)
	if deleted == 0 {
		return false
	}
	return WorthReclaiming(deleted, s.tableBytes())
}

// tableBytes returns the size of all tables. It reads none of them.
func (s *Store) tableBytes() (bytes int64) {
	for _, level := range s.db.Levels() {
		bytes += level.Size
	}
	return bytes
}

// reclaimDelay returns how long to wait after the last deletion before reclaiming
// space. More deletions may follow. The random part keeps the replicas of a
// partition from rewriting their tables at the same time. If the store has no
// partitions, the delay is short, because there are no requests to slow down. Each
// unsuccessful attempt doubles the delay.
func (s *Store) reclaimDelay(fruitless int) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	delay := s.opts.ReclaimDelay << min(fruitless, maxDoublings)
	if len(s.checkpoints) == 0 {
		return delay / 8
	}
	return delay + rand.N(2*delay)
}

// shown reports whether an open snapshot may still show deleted data.
// Their space cannot be reclaimed yet.
func (s *Store) shown() bool {
	s.mu.Lock()
	deletedAt := s.deletedAt
	s.mu.Unlock()
	return s.shownSince(deletedAt)
}

// shownSince reports whether a snapshot is still open that was taken when Store.opened had at
// most the given value.
func (s *Store) shownSince(opened uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.readers {
		if r.opened <= opened {
			return true
		}
	}
	return false
}

// gone records that garbage has been deleted. Reads that start from now on do not
// see it.
func (s *Store) gone() {
	s.republish()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.deletedAt = s.opened
}

// reclaim returns the space of deleted data to the file system. It reports whether
// some of it remains, so that the caller tries again later.
//
// When a compaction processes a deletion together with its data, Badger drops both,
// unless an open transaction is older than the deletion. In that case both are
// kept. Once they are in the lowest level, no later compaction processes them. So
// reclaim deletes the remaining keys again, for the next attempt.
//
// Compaction needs space before it frees any, so reclaim waits if free space is
// below the reserve.
func (s *Store) reclaim(ctx context.Context) (again bool, err error) {
	deleted := s.cleanupState().toCompact
	switch err := s.compactUntil(ctx, s.allGone(deleted)); {
	case errors.Is(err, ErrNoSpace):
		s.opts.Logger.Warn("too little free space to reclaim the space of deleted data; retrying later", "error", err)
		return true, nil
	case errors.Is(err, errMoreGarbage):
		return true, nil
	case errors.Is(err, errOverBudget):
		s.opts.Logger.Info("left the remaining space of deleted data to routine compactions")
		return false, s.endCleanup(deleted)
	case err != nil:
		return false, err
	}
	left := int64(0)
	for _, g := range deleted {
		_, size, err := s.deleteKeys(ctx, g.Generation, true)
		if err != nil {
			return false, err
		}
		left += size
	}
	if left > totalBytes(deleted)/leftoverShare {
		s.gone()
		s.opts.Logger.Info("reclaimed a part of the space of deleted data; continuing later", "left", left)
		return true, nil
	}
	if err := s.endCleanup(deleted); err != nil {
		return false, err
	}
	s.reclaims.Add(1)
	s.opts.Logger.Info("reclaimed the space of deleted data")
	return false, nil
}

// endCleanup forgets the generations of toCompact.
func (s *Store) endCleanup(deleted []garbageGeneration) error {
	if err := s.unmark(deleted); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cleanup.toCompact = nil
	return nil
}

// allGone returns a function that reports whether Badger has no entry of these generations any more.
func (s *Store) allGone(deleted []garbageGeneration) func() bool {
	return func() bool {
		for len(deleted) > 0 {
			prefix := deleted[0].AppendPrefix(nil)
			if keys, _, _, err := s.keysFrom(prefix, prefix, true); err != nil || len(keys) > 0 {
				return false
			}
			deleted = deleted[1:]
		}
		return true
	}
}
