package storage

import (
	"context"
	"errors"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dgraph-io/badger/v4"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/valuelog"
)

const (
	// paddingBytesPerSecond is the rate at which writeOut fills memtables.
	paddingBytesPerSecond = 8 << 20
	// paddingBytes is the size of each such write.
	paddingBytes = inlineLimit / 4
	// tableDelay is how long to wait until Badger has written a memtable to a
	// table.
	tableDelay = 5 * time.Second
	// budgetPasses is how many times compactUntil may write the entries that the tables have at its
	// start. Without new writes, it needs fewer.
	budgetPasses = 4
)

var (
	errOverBudget  = errors.New("storage: the compactions have used up their budget")
	errMoreGarbage = errors.New("storage: another partition waits for its cleanup")
)

// compactUntil makes Badger compact its tables downwards, until done returns true or all are in one
// level. The latter may never happen while writes continue, so it also ends with errOverBudget. It
// yields to an earlier stage of the cleanup with errMoreGarbage, and returns [ErrNoSpace] if free space
// is below the reserve.
func (s *Store) compactUntil(ctx context.Context, done func() bool) error {
	if err := s.flushDeletions(ctx); err != nil {
		return err
	}
	limit := s.guard.Written() + budgetPasses*s.tableSpace().Entries
	for {
		compacted, err := s.compactOnce(ctx)
		switch {
		case err != nil || !compacted || done():
			return err
		case s.guard.Written() > limit:
			return errOverBudget
		case len(s.cleanupState().toRelease) > 0 && s.pressure() != valuelog.Tight:
			return errMoreGarbage
		}
		if err := s.checkSpace(); err != nil {
			return err
		}
	}
}

// flushDeletions moves all deletions into tables that Badger will compact.
func (s *Store) flushDeletions(ctx context.Context) error {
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
	return nil
}

// compactOnce runs one compaction from the highest level that has tables, and reports whether there
// was one. If ctx ends, the compaction ends in the background.
func (s *Store) compactOnce(ctx context.Context) (bool, error) {
	if err := ctx.Err(); err != nil {
		return false, err
	}
	result := make(chan bool, 1)
	s.compacting.Go(func() {
		compacted, err := s.guard.CompactOnce(s.db)
		if err != nil {
			s.opts.Logger.Warn("cannot compact all deleted data", "error", err)
		}
		result <- compacted
	})
	select {
	case compacted := <-result:
		return compacted, nil
	case <-ctx.Done():
		return false, ctx.Err()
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
