package storage

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/dgraph-io/badger/v4"
	"golang.org/x/time/rate"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/disk/storage/layout"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/disk/storage/shrink"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/disk/valuelog"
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
}

// Garbage returns the progress of the collector.
func (s *Store) Garbage() Garbage {
	s.mu.Lock()
	defer s.mu.Unlock()
	g := Garbage{Generations: len(s.garbage), Deleted: s.deleted.Load(), Reclaims: s.reclaims.Load()}
	if s.collecting {
		g.Generations++
	}
	return g
}

// SetCollectRate changes [Options.CollectPerSecond].
func (s *Store) SetCollectRate(keysPerSecond int) {
	s.collectLimit.SetLimit(rate.Limit(keysPerSecond))
	s.collectLimit.SetBurst(max(keysPerSecond, collectBatch))
}

// discard tells the collector to delete g, which no checkpoint refers to any more.
func (s *Store) discard(g layout.Generation) {
	s.mu.Lock()
	s.garbage = append(s.garbage, g)
	s.mu.Unlock()
	signal(s.collect)
}

// collectGarbage is the collector goroutine. It deletes the keys of each garbage
// generation at a limited rate, and then the mark of that generation. The next Open
// continues with the generations that are still marked.
func (s *Store) collectGarbage(ctx context.Context) {
	var reclaim <-chan time.Time // fires when it is time to reclaim space
	fruitless := 0               // unsuccessful attempts in a row
	var rewrites shrink.Schedule
	for {
		if g, ok := s.nextGarbage(); ok {
			if err := s.deleteGeneration(ctx, g); err != nil {
				return
			}
			reclaim, fruitless = time.After(s.reclaimDelay(0)), 0
			continue
		}
		select {
		case <-ctx.Done():
			return
		case <-s.collect:
		case now := <-time.After(shrink.Interval):
			if reclaim != nil {
				continue // that rewrites the tables, too
			}
			if before := s.tableSpace(); rewrites.Due(s.shrinkState(now, before)) {
				if s.shrinkTables(ctx) != nil {
					return
				}
				after := s.tableSpace()
				rewrites.Tried(time.Now(), before, after)
				s.opts.Logger.Info("rewrote the tables without deleted and replaced keys", "before", before.Size(), "after", after.Size())
			}
		case <-reclaim:
			reclaim = nil
			switch {
			case !s.worthReclaiming():
			case s.shown():
				reclaim = time.After(s.reclaimDelay(fruitless))
			default:
				again, err := s.reclaim(ctx)
				if err != nil {
					return
				}
				if again {
					fruitless++
					reclaim = time.After(s.reclaimDelay(fruitless))
				}
			}
		}
	}
}

func (s *Store) nextGarbage() (g layout.Generation, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.collecting = len(s.garbage) > 0
	if !s.collecting {
		return layout.Generation{}, false
	}
	g, s.garbage = s.garbage[0], s.garbage[1:]
	return g, true
}

// deleteGeneration deletes all items of g, and then its mark.
func (s *Store) deleteGeneration(ctx context.Context, g layout.Generation) error {
	deleted, size, err := s.deleteKeys(ctx, g, false)
	if err != nil {
		return err
	}
	s.deleted.Add(uint64(deleted))
	s.unreclaimed = append(s.unreclaimed, g)
	s.deletedBytes += size
	if err := s.update(func(txn *badger.Txn) error { return txn.Delete(g.Mark()) }); err != nil {
		return s.fail("delete garbage", err)
	}
	s.gone()
	if deleted > 0 {
		s.opts.Logger.Info("garbage deleted", "partition", g.Partition, "generation", g.Number, "keys", deleted)
	}
	return nil
}

// deleteKeys deletes all keys of g. With again set, it also deletes keys a second
// time that are already deleted but still take space. It returns the number of keys
// and the approximate size of the keys and values.
func (s *Store) deleteKeys(ctx context.Context, g layout.Generation, again bool) (deleted int, size int64, err error) {
	prefix := g.AppendPrefix(nil)
	for from := prefix; ; {
		keys, large, takes, err := s.keysFrom(prefix, from, again)
		if len(keys) == 0 {
			return deleted, size, err
		}
		if err := s.collectLimit.WaitN(ctx, len(keys)); err != nil {
			return deleted, size, err
		}
		err = s.update(func(txn *badger.Txn) error {
			for _, key := range keys {
				if err := txn.Delete(key); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return deleted, size, s.fail("delete garbage", err)
		}
		s.unuse(large)
		deleted, size = deleted+len(keys), size+takes
		from = append(keys[len(keys)-1], 0)
	}
}

// keysFrom returns keys with the prefix for one transaction, starting at from, their
// large values, and the approximate size of the keys and values in Badger. With all
// set, it includes deleted keys that still take space, and returns no large values.
func (s *Store) keysFrom(prefix, from []byte, all bool) (keys [][]byte, large []valuelog.Location, size int64, err error) {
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
		if n := len(keys); n == 0 || !bytes.Equal(keys[n-1], it.Item().Key()) {
			keys = append(keys, it.Item().KeyCopy(nil))
			total += len(keys[n])
		}
		if all {
			continue
		}
		_ = it.Item().Value(func(b []byte) error { // an unreadable value is counted at the next start
			if layout.Stored(b).Check() == nil && layout.Stored(b).Location().Length > 0 {
				large = append(large, layout.Stored(b).Location())
			}
			return nil
		})
	}
	return keys, large, size, nil
}
