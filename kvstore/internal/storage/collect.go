package storage

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/dgraph-io/badger/v4"
	"golang.org/x/time/rate"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/valuelog"
)

// One transaction deletes up to collectBatch keys, or a little more than collectBytes of
// keys.
const (
	collectBatch = 1000
	collectBytes = 512 << 10
)

// Garbage is the progress of the collector, which deletes data that no longer
// belong to any partition.
type Garbage struct {
	// Generations is the number of generations whose keys are not all deleted yet.
	Generations int
	// Deleted is the number of deleted keys since the store was opened. Reclaims is
	// how often their space was returned to the file system.
	Deleted, Reclaims uint64
	// Bytes estimates the disk space that is still to be reclaimed.
	Bytes int64
}

// Garbage returns the progress of the collector.
func (s *Store) Garbage() Garbage {
	q := s.cleanupState()
	bytes := totalBytes(q.toRelease) + totalBytes(q.toDelete) + s.values.ReclaimableBytes()
	if len(q.toDelete) > 0 || s.worthReclaiming() {
		bytes += totalBytes(q.toCompact)
	}
	return Garbage{
		Generations: len(q.toRelease) + len(q.toDelete),
		Deleted:     s.deleted.Load(),
		Reclaims:    s.reclaims.Load(),
		Bytes:       bytes,
	}
}

// SetCollectRate changes [Options.CollectPerSecond].
func (s *Store) SetCollectRate(keysPerSecond int) {
	s.collectLimit.SetLimit(rate.Limit(keysPerSecond))
}

// releaseAll releases the values of the generations that wait for that.
func (s *Store) releaseAll(ctx context.Context) error {
	for _, g := range s.cleanupState().toRelease {
		if err := s.releaseValues(ctx, g); err != nil {
			return err
		}
	}
	return nil
}

// releaseValues tells the value log that the values of g are dropped, and measures the keys of g.
// g is the first of toRelease, and becomes the last of toDelete.
func (s *Store) releaseValues(ctx context.Context, g garbageGeneration) error {
	pace := newPacer(longRest)
	prefix := g.AppendPrefix(nil)
	g.bytes = 0
	for from := prefix; ; {
		keys, large, size, err := s.keysFrom(prefix, from, true)
		if err := cmp.Or(err, pace.yield(ctx)); err != nil {
			return err
		}
		if len(keys) == 0 {
			break
		}
		if g.counted {
			s.values.Drop(large)
		} else {
			s.values.DropUncounted(large)
		}
		g.bytes += size
		from = append(keys[len(keys)-1], 0)
	}
	signal(s.unused)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cleanup.toRelease = s.cleanup.toRelease[1:]
	s.cleanup.toDelete = append(s.cleanup.toDelete, g)
	return nil
}

// deleteGeneration deletes all items of g, which is the first of toDelete and becomes the last of
// toCompact.
func (s *Store) deleteGeneration(ctx context.Context, g garbageGeneration) error {
	deleted, _, err := s.deleteKeys(ctx, g.Generation, false)
	if err != nil {
		return err
	}
	s.deleted.Add(uint64(deleted))
	s.gone()
	if deleted > 0 {
		s.opts.Logger.Info("garbage deleted", "partition", g.Partition, "generation", g.Number, "keys", deleted)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cleanup.toDelete = s.cleanup.toDelete[1:]
	s.cleanup.toCompact = append(s.cleanup.toCompact, g)
	return nil
}

// unmark deletes the marks of generations that have no keys any more.
func (s *Store) unmark(deleted []garbageGeneration) error {
	for some := range slices.Chunk(deleted, collectBatch) {
		var marks [][]byte
		for _, g := range some {
			marks = append(marks, g.Mark())
		}
		if err := s.deleteAll(marks); err != nil {
			return err
		}
	}
	return nil
}

// deleteAll deletes keys of Badger in one transaction.
func (s *Store) deleteAll(keys [][]byte) error {
	err := s.update(func(txn *badger.Txn) error {
		for _, key := range keys {
			if err := txn.Delete(key); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return s.fail("delete garbage", err)
	}
	return nil
}

// deleteKeys deletes all keys of g. With again set, it also deletes keys a second
// time that are already deleted but still take space. It returns the number of keys
// and the approximate size of the keys and values.
func (s *Store) deleteKeys(ctx context.Context, g layout.Generation, again bool) (deleted int, size int64, err error) {
	prefix := g.AppendPrefix(nil)
	pace := newPacer(s.cleanupRest())
	for from := prefix; ; {
		// The deletion may take long, and the files of later partitions need not wait for it.
		if err := s.releaseAll(ctx); err != nil {
			return deleted, size, err
		}
		keys, _, takes, err := s.keysFrom(prefix, from, again)
		if len(keys) == 0 {
			return deleted, size, err
		}
		if err := s.collectLimit.WaitN(ctx, len(keys)); err != nil {
			return deleted, size, err
		}
		pace.restart()
		if err := s.deleteAll(keys); err != nil {
			return deleted, size, err
		}
		s.republish() // a compaction keeps the deleted keys that the view shows
		if err := pace.yield(ctx); err != nil {
			return deleted, size, err
		}
		deleted, size = deleted+len(keys), size+takes
		from = append(keys[len(keys)-1], 0)
	}
}

// keysFrom returns keys with the prefix for one transaction, starting at from, their
// large values, and the approximate size of the keys and values in Badger. With all
// set, it includes deleted keys that still take space.
func (s *Store) keysFrom(prefix, from []byte, all bool) (keys [][]byte, large []valuelog.Ref, size int64, err error) {
	txn, it, err := s.iterate(badger.IteratorOptions{Prefix: prefix, AllVersions: all})
	if err != nil {
		return nil, nil, 0, err
	}
	defer txn.Discard()
	defer it.Close()
	defer func() {
		if p := recover(); p != nil {
			s.opts.Logger.Warn("cannot delete garbage in a damaged block", "error", fmt.Sprint(p))
			keys, large = nil, nil
		}
	}()
	total := 0
	for it.Seek(from); it.Valid() && len(keys) < collectBatch && total < collectBytes; it.Next() {
		if bytes.Compare(it.Item().Key(), from) < 0 {
			continue // a damaged table has it out of order, and the caller would ask for it again
		}
		size += it.Item().EstimatedSize()
		if n := len(keys); n > 0 && bytes.Equal(keys[n-1], it.Item().Key()) {
			continue // an older version
		}
		keys = append(keys, it.Item().KeyCopy(nil))
		total += len(it.Item().Key())
		if it.Item().IsDeletedOrExpired() {
			continue
		}
		_ = it.Item().Value(func(b []byte) error { // an unreadable value is counted at the next start
			if layout.Stored(b).Check() == nil && layout.Stored(b).Location().Length > 0 {
				large = append(large, layout.Stored(b).Location().RefFrom(it.Item().Key()))
			}
			return nil
		})
	}
	return keys, large, size, nil
}
