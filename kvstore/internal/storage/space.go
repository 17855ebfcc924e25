package storage

import (
	"bytes"
	"context"
	"errors"
	"runtime/debug"
	"time"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/y"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/valuelog"
)

// pressure returns how urgently disk space is needed.
func (s *Store) pressure() valuelog.Pressure {
	free, _ := s.Free()
	switch {
	case free < TightBytes:
		return valuelog.Tight
	case free < ScarceBytes:
		return valuelog.Scarce
	default:
		return valuelog.Ample
	}
}

// tableSpace estimates the dead bytes from the share of entries that are no current item.
func (s *Store) tableSpace() TableSizes {
	var t TableSizes
	var size int64
	nextLevel := 0
	for _, table := range s.db.Tables() { // sorted by level
		t.Entries += uint64(table.KeyCount)
		size += int64(table.OnDiskSize)
		if table.Level == 0 {
			t.LevelZero += int64(table.OnDiskSize)
		} else if nextLevel == 0 || nextLevel == table.Level {
			nextLevel = table.Level
			t.NextLevel += int64(table.OnDiskSize)
		}
	}
	if items := s.itemCount(); items < t.Entries {
		t.Dead = int64(float64(size) * float64(t.Entries-items) / float64(t.Entries))
	}
	t.Live = size - t.Dead
	return t
}

// itemCount returns the number of items that the store will have after its unfinished loads.
func (s *Store) itemCount() (items uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.checkpoints {
		items += c.Sum.Count
	}
	for _, l := range s.loads {
		items += l.origin.Sum.Count
	}
	return items
}

// shrinkState returns the facts that decide whether to rewrite the tables.
func (s *Store) shrinkState(now time.Time, tables TableSizes) ShrinkState {
	s.mu.Lock()
	opened := s.opened
	s.mu.Unlock()
	free, _ := s.Free() // after an error, no rewrite fits
	return ShrinkState{
		Now:        now,
		Tables:     tables,
		Free:       free,
		Passed:     s.passed.Load(),
		Opened:     opened,
		ShownSince: s.shownSince,
	}
}

// Sizes estimates the bytes of the current data, and those that tables and large values take on
// the disk. Neither includes Badger's memtables.
func (s *Store) Sizes() (live, taken int64) {
	tables := s.tableSpace()
	size, used := s.values.Sizes()
	return tables.Live + used, tables.Size() + size
}

// SnapshotsAreCostly reports whether more space holds overwritten data, which open
// snapshots may show, than current data. On a nearly full disk, any such space counts.
func (s *Store) SnapshotsAreCostly() bool {
	tables := s.tableSpace()
	_, used := s.values.Sizes()
	kept := s.values.UnusedBytes() + tables.Lasting()
	if kept > used+tables.Live+SlackBytes {
		return true
	}
	return kept > 0 && s.pressure() == valuelog.Tight
}

// shrinkTables frees the space of deleted and replaced keys, by rewriting all tables. It leaves the
// rest to a later attempt if it is interrupted.
func (s *Store) shrinkTables(ctx context.Context) error {
	defer s.passed.Store(0)
	for _, table := range s.db.Tables() {
		if err := s.touch(y.ParseKey(table.Left)); errors.Is(err, ErrFailed) {
			return err
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	err := s.compactUntil(ctx, func() bool { return false })
	if errors.Is(err, ErrNoSpace) || errors.Is(err, errOverBudget) || errors.Is(err, errMoreGarbage) {
		return nil
	}
	return err
}

// touch deletes the key that would follow the given one, if it does not exist. That makes
// compactUntil rewrite the table around it, even in the lowest level.
func (s *Store) touch(key []byte) (err error) {
	if err := s.checkSpace(); err != nil {
		return err
	}
	g, _ := layout.ParseGeneration(key)
	w := s.lockStripe(g.Partition)
	defer w.unlock()
	if c, ok := s.Checkpoint(g.Partition); !ok || c.Generation != g.Number {
		return nil // the lock does not cover other keys
	}
	defer recovered(&err, debug.SetPanicOnFault(true))
	p := s.newPacker(w)
	defer p.discard()
	key = append(bytes.Clone(key), 0)
	if _, err := p.txn.Get(key); !errors.Is(err, badger.ErrKeyNotFound) {
		return err
	}
	if err := p.txn.Delete(key); err != nil {
		return err
	}
	return p.commit()
}
