package storage

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"syscall"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/valuelog"
)

// moveRetry is the delay before a file is tried again, for example after the disk was
// full.
const moveRetry = 10 * time.Second

// collectInterval is the least time between two searches for unused files, which look at all files.
const collectInterval = 100 * time.Millisecond

// rewriteMargin is the space that a rewrite leaves for the writes that arrive meanwhile.
const rewriteMargin = 32 << 20

// valueError returns the error to report if the value log could not be written.
func (s *Store) valueError(err error) error {
	if errors.Is(err, syscall.ENOSPC) {
		return fmt.Errorf("%w: %w", ErrNoSpace, err)
	}
	return s.fail("write a large value", err)
}

// unuse records that no current data contain these values any more. Open snapshots
// may still show them.
func (s *Store) unuse(values []valuelog.Ref) {
	if len(values) == 0 {
		return
	}
	for _, at := range values {
		s.values.Unuse(at)
	}
	signal(s.unused)
}

// collectValues is the goroutine that frees the space of large values that are not
// used any more. It removes files without used values. If that is not enough, it first
// moves the remaining values of a file to another one.
//
// Which values are used is only known in memory, after the census.
func (s *Store) collectValues(ctx context.Context) {
	for {
		if !s.retryLater(ctx, "cannot free the space of large values", s.freeValueFiles(ctx)) {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-s.unused:
			_ = sleep.For(ctx, collectInterval) // the next round notices the end of the context
		case <-time.After(ShrinkInterval):
		}
	}
}

// retryLater logs the error of background work, if there is one, and then waits for moveRetry. It
// returns false if the work must end.
func (s *Store) retryLater(ctx context.Context, problem string, err error) bool {
	if ctx.Err() != nil || errors.Is(err, ErrFailed) || errors.Is(err, ErrClosed) {
		return false
	}
	if err == nil {
		return true
	}
	s.opts.Logger.Warn(problem+"; retrying later", "error", err)
	return sleep.For(ctx, moveRetry) == nil
}

// freeValueFiles removes unused files and rewrites sparse ones, until there are none.
func (s *Store) freeValueFiles(ctx context.Context) error {
	for ctx.Err() == nil {
		pressure := s.pressure()
		for _, file := range s.values.Wasteful(pressure) {
			if err := s.endFile(file); err != nil {
				return err
			}
		}
		if err := s.removeUnused(ctx); err != nil {
			return err
		}
		file, ok := s.values.Sparse(pressure, s.roomForRewrite())
		if !ok {
			return nil
		}
		if err := s.rewriteFile(ctx, file, routineRest); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// roomForRewrite returns how many bytes of values may be moved now. A rewrite needs space before it frees
// any, and must not be the reason why the node rejects writes.
func (s *Store) roomForRewrite() int64 {
	// A rewrite frees nothing while a snapshot keeps the file, so it waits until earlier files are gone.
	if s.pressure() == valuelog.Tight && s.values.UnusedBytes() > 0 {
		return 0
	}
	unsigned, _ := s.Free() // after an error, there is no room
	free := int64(min(unsigned, math.MaxInt64))
	reserve := s.opts.WriteReserveBytes + rewriteMargin
	if free <= reserve {
		reserve = 0 // writes are about to be rejected anyway
	}
	return max(0, free-max(reserve, s.opts.ReserveBytes))
}

// endFile makes sure that no more values are added to a file of the value log.
func (s *Store) endFile(file uint32) error {
	for _, w := range s.stripes {
		w.lock()
		err := w.writers.endFile(file)
		w.unlock()
		if err != nil {
			return s.valueError(err)
		}
	}
	return nil
}

// removeUnused removes the files without used values that no open snapshot shows.
func (s *Store) removeUnused(ctx context.Context) error {
	if s.awaitsKeys() {
		return nil
	}
	pace := newPacer(shortRest)
	for _, file := range s.notShown(s.values.Unused()) {
		if err := s.values.Remove(file); err != nil {
			return err
		}
		if err := pace.yield(ctx); err != nil {
			return err
		}
	}
	return nil
}

// awaitsKeys reports whether a partition lacks keys that no repair has tried to restore. The census
// has not counted their values, so a file that has them may look unused.
func (s *Store) awaitsKeys() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, d := range s.damaged {
		if d.incomplete != nil && !d.keysLost && !d.discarded {
			return true
		}
	}
	return false
}

// notShown returns those of the unused files that no open snapshot shows.
func (s *Store) notShown(unused []uint32) (files []uint32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	readers := slices.Collect(maps.Values(s.readers))
	earlier := s.unusedSince
	s.unusedSince = map[uint32]uint64{}
	for _, file := range unused {
		since, known := earlier[file]
		if !known {
			since = s.opened
		}
		s.unusedSince[file] = since
		if !slices.ContainsFunc(readers, func(r reader) bool { return r.shows(file, since) }) {
			files = append(files, file)
		}
	}
	return files
}
