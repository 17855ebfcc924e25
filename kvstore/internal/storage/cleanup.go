package storage

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/valuelog"
)

// The cleanup frees the space of generations that no checkpoint refers to. It has four stages, and
// always works on the earliest one that has something to do:
//
//  1. Release the values of a generation. That writes nothing, and frees the files that only it uses.
//  2. Rewrite the files that it shares with other partitions.
//  3. Delete its keys (collect.go).
//  4. Compact the tables (reclaim.go), and delete its mark.
//
// After a crash, the mark makes the next process begin again. The keys go after the values, because only
// they tell which files need a rewrite.

const (
	// Partitions usually leave in a series. Stages 2 and 3 wait for its end, so that they neither slow the
	// moves down nor rewrite values that leave next. They wait for settleDelays after the last partition,
	// for at most maxSettleDelays after the first, and not at all for less than minSettleBytes. The unit
	// is [Options.ReclaimDelay].
	settleDelays    = 3
	maxSettleDelays = 12
	minSettleBytes  = 1 << 20
	// largeBacklogBytes takes about half a minute to free at the routine pace.
	largeBacklogBytes = 64 << 20
	// After maxFailedRewrites, the later stages no longer wait for stage 2.
	maxFailedRewrites = 6
)

// garbageGeneration is a generation that waits for the cleanup.
type garbageGeneration struct {
	layout.Generation
	// counted is set if the value log counts its values as in use. The census skips garbage, whose
	// files may be gone.
	counted bool
	// bytes estimates its space. After stage 1, that is only the space in the tables.
	bytes int64
}

// cleanupQueues has the generations in each stage. Store.mu guards it. Only the cleanup's goroutine
// removes any.
type cleanupQueues struct {
	toRelease, toDelete, toCompact []garbageGeneration
	// firstDrop and lastDrop are the times between which the present series of partitions has left.
	firstDrop, lastDrop time.Time
}

// cleanupState returns a copy of the queues.
func (s *Store) cleanupState() cleanupQueues {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.cleanup
}

func totalBytes(queue []garbageGeneration) (bytes int64) {
	for _, g := range queue {
		bytes += g.bytes
	}
	return bytes
}

// discard passes a generation of about this size to the cleanup.
func (s *Store) discard(g layout.Generation, bytes int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	q := &s.cleanup
	q.lastDrop = time.Now()
	if len(q.toRelease)+len(q.toDelete) == 0 {
		q.firstDrop = q.lastDrop
	}
	q.toRelease = append(q.toRelease, garbageGeneration{Generation: g, counted: true, bytes: bytes})
	signal(s.collect)
}

// cleaner is the state of the cleanup's goroutine.
type cleaner struct {
	store *Store
	// failedRewrites counts the failures of stage 2 in a row. rewriteAt is the time of its next attempt.
	failedRewrites int
	rewriteAt      time.Time
	// compactAt is the time for stage 4, or zero if it has nothing to do. fruitless counts its
	// unsuccessful attempts in a row.
	compactAt time.Time
	fruitless int
	// shrinkAt is the earliest time to consult shrinking again.
	shrinkAt  time.Time
	shrinking ShrinkSchedule
}

// cleanUp is the goroutine of the cleanup. Between cleanups, it frees the space of keys that clients
// have deleted or replaced.
func (s *Store) cleanUp(ctx context.Context) {
	c := &cleaner{store: s, shrinkAt: time.Now().Add(ShrinkInterval)}
	for ctx.Err() == nil {
		pause, err := c.step(ctx)
		if err != nil {
			return // the store has failed, or is closing
		}
		select {
		case <-ctx.Done():
		case <-s.collect:
		case <-time.After(pause):
		}
	}
}

// step does the next piece of work, or returns how long there is none.
func (c *cleaner) step(ctx context.Context) (pause time.Duration, err error) {
	s := c.store
	if err := s.releaseAll(ctx); err != nil {
		return 0, err
	}
	queues := s.cleanupState()
	tight := s.pressure() == valuelog.Tight
	if pause := c.untilSettled(queues); pause > 0 && !tight {
		return pause, nil
	}
	if file, ok := s.values.MostDropped(s.roomForRewrite()); ok {
		pause := time.Until(c.rewriteAt)
		if pause <= 0 {
			c.rewrite(ctx, file)
			return 0, nil
		}
		if c.failedRewrites < maxFailedRewrites {
			return pause, nil
		}
	}
	// Tombstones take space too, so a nearly full disk compacts between two generations.
	compactNow := tight && c.fruitless == 0 && s.worthReclaiming() && !s.shown()
	switch {
	case compactNow:
		return 0, c.compact(ctx)
	case len(queues.toDelete) > 0:
		return 0, c.delete(ctx, queues.toDelete[0])
	case c.compactAt.IsZero():
		return ShrinkInterval, c.shrinkIfDue(ctx)
	case time.Now().Before(c.compactAt):
		return min(time.Until(c.compactAt), ShrinkInterval), nil
	default:
		return 0, c.compact(ctx)
	}
}

// untilSettled returns how long to wait for more partitions to leave.
func (c *cleaner) untilSettled(queues cleanupQueues) time.Duration {
	s := c.store
	if totalBytes(queues.toDelete)+s.values.ReclaimableBytes() < minSettleBytes || len(s.Checkpoints()) == 0 {
		return 0
	}
	afterLast := queues.lastDrop.Add(settleDelays * s.opts.ReclaimDelay)
	atLatest := queues.firstDrop.Add(maxSettleDelays * s.opts.ReclaimDelay)
	return min(time.Until(afterLast), time.Until(atLatest))
}

// cleanupRest returns the pace of stages 2 and 3. They hurry only while much space is at stake.
func (s *Store) cleanupRest() restFactor {
	if s.Garbage().Bytes > largeBacklogBytes {
		return shortRest
	}
	return routineRest
}

// rewrite is stage 2 for one file.
func (c *cleaner) rewrite(ctx context.Context, file uint32) {
	err := c.store.rewriteFile(ctx, file, c.store.cleanupRest())
	if err == nil || ctx.Err() != nil {
		c.failedRewrites = 0
		return
	}
	c.store.opts.Logger.Warn("cannot free the values of a dropped partition; retrying later", "error", err)
	c.failedRewrites++
	c.rewriteAt = time.Now().Add(moveRetry)
}

// delete is stage 3 for one generation.
func (c *cleaner) delete(ctx context.Context, g garbageGeneration) error {
	err := c.store.deleteGeneration(ctx, g)
	c.fruitless = 0
	c.compactAt = time.Now().Add(c.store.reclaimDelay(0))
	return err
}

// compact is stage 4.
func (c *cleaner) compact(ctx context.Context) error {
	s := c.store
	c.compactAt = time.Time{}
	if !s.worthReclaiming() {
		return s.unmark(s.cleanupState().toCompact) // they still count towards the next compaction
	}
	if !s.shown() {
		again, err := s.reclaim(ctx)
		if err != nil || !again {
			return err
		}
		c.fruitless++
	}
	c.compactAt = time.Now().Add(s.reclaimDelay(c.fruitless))
	return nil
}

// shrinkIfDue rewrites the tables if the [ShrinkSchedule] says so.
func (c *cleaner) shrinkIfDue(ctx context.Context) error {
	s := c.store
	if time.Now().Before(c.shrinkAt) {
		return nil
	}
	c.shrinkAt = time.Now().Add(ShrinkInterval)
	before := s.tableSpace()
	if !c.shrinking.Due(s.shrinkState(time.Now(), before)) {
		return nil
	}
	if err := s.shrinkTables(ctx); err != nil {
		return err
	}
	after := s.tableSpace()
	c.shrinking.Tried(time.Now(), before, after)
	s.opts.Logger.Info("rewrote the tables without deleted and replaced keys", "before", before.Size(), "after", after.Size())
	return nil
}
