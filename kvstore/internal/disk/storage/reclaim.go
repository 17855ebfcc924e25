package storage

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dgraph-io/badger/v4"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/disk/storage/layout"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/disk/storage/shrink"
)

const (
	// paddingBytesPerSecond is the rate at which writeOut fills memtables.
	paddingBytesPerSecond = 8 << 20
	// paddingBytes is the size of each such write.
	paddingBytes = inlineLimit / 4
	// If at most 1/leftoverShare of the deleted data survives a compaction, it is not worth another.
	leftoverShare = 16
	// maxDoublings limits the delay between attempts to reclaim space, to about
	// ten minutes by default.
	maxDoublings = 6
	// tableDelay is how long to wait until Badger has written a memtable to a
	// table.
	tableDelay = 5 * time.Second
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
	var tables int64
	for _, level := range s.db.Levels() {
		tables += level.Size
	}
	return shrink.WorthReclaiming(deleted, tables)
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
	if err := s.compactAll(ctx); errors.Is(err, ErrNoSpace) {
		s.opts.Logger.Warn("too little free space to reclaim the space of deleted data; retrying later", "error", err)
		return true, nil
	} else if err != nil {
		return false, err
	}
	left := int64(0)
	deleted := s.cleanupState().toCompact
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
	if err := s.unmark(deleted); err != nil {
		return false, err
	}
	s.mu.Lock()
	s.cleanup.toCompact = nil
	s.mu.Unlock()
	s.reclaims.Add(1)
	s.opts.Logger.Info("reclaimed the space of deleted data")
	return false, nil
}

// compactAll makes Badger compact all tables into one level. Writes continue
// meanwhile, as long as level zero has room. compactAll returns [ErrNoSpace] if
// free space is below the reserve. If ctx ends, the compaction continues in the
// background.
func (s *Store) compactAll(ctx context.Context) error {
	s.republish() // the current view still shows deleted data
	if err := s.writeOut(ctx); err != nil {
		return err
	}
	// Badger does not compact if all data are in level zero in few tables, so add
	// tables.
	for range numLevelZeroTables {
		if !s.shallow() {
			break
		}
		if err := s.writeOut(ctx); err != nil {
			return err
		}
	}
	done := make(chan struct{})
	s.flattening.Go(func() {
		defer close(done)
		if err := s.db.Flatten(1); err != nil {
			s.opts.Logger.Warn("cannot compact all deleted data", "error", err)
		}
	})
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// shallow reports whether all data are in level zero, in at most as many tables as
// Badger leaves there.
func (s *Store) shallow() bool {
	for _, level := range s.db.Levels() {
		if level.Level > 0 && level.Size > 0 || level.NumTables > numLevelZeroTables {
			return false
		}
	}
	return true
}

// republish publishes a new view of the committed data. Badger can drop older
// versions when no read uses the old view any more.
func (s *Store) republish() {
	s.writeLock <- struct{}{}
	s.publish(false)
	<-s.writeLock
}

// writeOut makes Badger write its memtable, with the deletions in it, to a table.
// Badger has no call for that, so writeOut fills the memtable by overwriting one
// key repeatedly. Badger begins the next memtable with the write after the one that
// has filled it. That write is a deletion, so no padding stays in the new file.
func (s *Store) writeOut(ctx context.Context) error {
	key, padding := layout.OwnKey('p'), make([]byte, paddingBytes)
	version, memtable := s.db.MaxVersion(), s.newestMemtable()
	for written := int64(0); written <= s.opts.MemTableBytes && s.newestMemtable() == memtable; written += paddingBytes {
		if err := s.paddingLimit.WaitN(ctx, paddingBytes); err != nil {
			return err
		}
		if err := s.checkSpace(); err != nil {
			return err
		}
		err := s.update(func(txn *badger.Txn) error { return txn.Set(key, padding) })
		if err == nil {
			err = s.update(func(txn *badger.Txn) error { return txn.Delete(key) })
		}
		if err != nil {
			return s.fail("write the memtable out", err)
		}
		s.republish() // so that a compaction keeps only the last version
	}
	return s.awaitTable(ctx, version)
}

// newestMemtable returns the number in the name of the newest memtable's file, or 0 if the
// directory cannot be read.
func (s *Store) newestMemtable() (newest int) {
	files, _ := os.ReadDir(s.opts.Dir)
	for _, f := range files {
		name, ok := strings.CutSuffix(f.Name(), ".mem")
		if number, err := strconv.Atoi(name); ok && err == nil {
			newest = max(newest, number)
		}
	}
	return newest
}

// awaitTable waits until a table has a write that is newer than a version, for at most
// tableDelay.
func (s *Store) awaitTable(ctx context.Context, version uint64) error {
	poll := time.NewTicker(tableDelay / 500)
	defer poll.Stop()
	timeout := time.After(tableDelay)
	for !slices.ContainsFunc(s.db.Tables(), func(t badger.TableInfo) bool { return t.MaxVersion > version }) {
		select {
		case <-poll.C:
		case <-timeout:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}
