package storage

import (
	"bytes"
	"context"
	"errors"
	"runtime/debug"
	"time"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/y"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/disk/valuelog"
)

const (
	// With less free disk space than scarceBytes, the store frees unused space earlier.
	// With less than tightBytes, it frees nearly all of it.
	scarceBytes = 1 << 30
	tightBytes  = 512 << 20
	// spaceInterval is how often the store looks for space that it should free.
	spaceInterval = 5 * time.Second
	// slackBytes is an amount of space that does not count in a comparison.
	slackBytes = 64 << 20
)

// pressure returns how urgently disk space is needed.
func (s *Store) pressure() valuelog.Pressure {
	switch free, _ := s.Free(); {
	case free < tightBytes:
		return valuelog.Tight
	case free < scarceBytes:
		return valuelog.Scarce
	default:
		return valuelog.Ample
	}
}

// tableSpace estimates how Badger's tables use their bytes.
type tableSpace struct {
	// live are the bytes of current items. dead are those of replaced and deleted ones.
	live, dead int64
	// levelZero is the size of level zero, and next that of the first level below it that
	// has tables.
	levelZero, next int64
	// entries counts the versions of all keys.
	entries uint64
}

func (s *Store) tableSpace() (t tableSpace) {
	var entries, items uint64
	var size int64
	next := 0
	for _, table := range s.db.Tables() { // sorted by level
		entries, size = entries+uint64(table.KeyCount), size+int64(table.OnDiskSize)
		if table.Level == 0 {
			t.levelZero += int64(table.OnDiskSize)
		} else if next == 0 || next == table.Level {
			next, t.next = table.Level, t.next+int64(table.OnDiskSize)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.checkpoints {
		items += c.Sum.Count
	}
	for _, l := range s.loads {
		items += l.origin.Sum.Count
	}
	if items < entries {
		t.dead = int64(float64(size) * float64(entries-items) / float64(entries))
	}
	t.live, t.entries = size-t.dead, entries
	return t
}

// lasting returns the dead bytes that the next compaction of level zero will not free.
func (t tableSpace) lasting() int64 { return max(0, t.dead-t.levelZero) }

// fits reports whether the free disk space is enough to rewrite all tables.
func (t tableSpace) fits(free uint64) bool {
	return free >= uint64(min(t.levelZero+t.next, t.live)+slackBytes)
}

// mustShrink reports whether to rewrite all tables even while writes go on.
func (t tableSpace) mustShrink(free uint64) bool {
	if free < tightBytes {
		return aLot(t.dead, t.live+t.dead)
	}
	return t.lasting() > t.live+2*slackBytes
}

// Sizes estimates the bytes of the current data, and those that tables and large values take on
// the disk. Neither includes Badger's memtables.
func (s *Store) Sizes() (live, taken int64) {
	tables := s.tableSpace()
	size, used := s.values.Sizes()
	select {
	case <-s.counted:
	default:
		used = size // only the census knows
	}
	return tables.live + used, tables.live + tables.dead + size
}

// SnapshotsAreCostly reports whether more space holds overwritten data, which open
// snapshots may show, than current data. On a nearly full disk, any such space counts.
func (s *Store) SnapshotsAreCostly() bool {
	tables := s.tableSpace()
	_, used := s.values.Sizes()
	kept := s.values.UnusedBytes() + tables.lasting()
	return kept > used+tables.live+slackBytes || kept > 0 && s.pressure() == valuelog.Tight
}

// shrinkTables frees the space of deleted and replaced keys, by rewriting all tables.
func (s *Store) shrinkTables(ctx context.Context) error {
	defer s.passed.Store(0)
	for _, table := range s.db.Tables() {
		if err := s.touch(y.ParseKey(table.Left)); errors.Is(err, ErrFailed) {
			return err
		} else if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	if err := s.compactAll(ctx); !errors.Is(err, ErrNoSpace) {
		return err
	}
	return nil
}

// touch deletes the key that would follow the given one, if it does not exist. That makes
// compactAll rewrite the table around it, even in the lowest level.
func (s *Store) touch(key []byte) (err error) {
	if err := s.checkSpace(); err != nil {
		return err
	}
	s.writeLock <- struct{}{}
	defer func() { <-s.writeLock }()
	g, _ := parseGeneration(key)
	if c, ok := s.Checkpoint(g.partition); !ok || c.Generation != g.number {
		return nil // writeLock does not cover other keys
	}
	defer recovered(&err, debug.SetPanicOnFault(true))
	p := s.newPacker()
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
