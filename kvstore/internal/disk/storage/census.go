package storage

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"runtime/debug"
	"time"

	"github.com/dgraph-io/badger/v4"
)

var (
	// errIncomplete is the damage of a partition whose keys do not match its checkpoint. A
	// key that is not found may then have existed.
	errIncomplete = fmt.Errorf("%w: keys may be missing", ErrCorrupt)
	// errLostWrites is the case of errIncomplete that flipped bits do not explain. A key that
	// is found may then have an earlier value.
	errLostWrites = fmt.Errorf("%w or outdated", errIncomplete)
)

// compare returns errIncomplete if the items that were found in g are not those that were
// written.
func (s *Store) compare(g generation, found, written Sum) error {
	damage := errIncomplete
	switch {
	case found == written:
		return nil
	case found.Count != written.Count || s.unchecked:
		damage = errLostWrites
	}
	return fmt.Errorf("%w: the %d items of partition %d are not the %d that were written: its data must be copied again",
		damage, found.Count, g.partition, written.Count)
}

// headers calls f for the items of g that are not below from, and below to unless that is
// nil. It reads no large values.
func (g generation) headers(ctx context.Context, it *badger.Iterator, from, to []byte, f func(key []byte, item current)) (err error) {
	defer recovered(&err, debug.SetPanicOnFault(true))
	var h hasher
	prefix := g.appendPrefix(nil)
	for it.Seek(g.key(from)); it.ValidForPrefix(prefix); it.Next() {
		key := it.Item().Key()[itemPrefix:]
		if to != nil && bytes.Compare(key, to) >= 0 {
			break
		}
		err := it.Item().Value(func(b []byte) error {
			if stored(b).intact() {
				f(key, h.describe(b, key))
			} else {
				f(key, current{found: true})
			}
			return ctx.Err()
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// censusWait is how long Open waits for the census if nothing suggests damage.
const censusWait = 500 * time.Millisecond

// takeCensus starts the census and waits for it. Unless damage is suspected, the census of
// a large store continues in the background.
func (s *Store) takeCensus(ctx context.Context) {
	suspected := s.unchecked || len(s.damaged) > 0
	s.startCensus(ctx)
	select {
	case <-s.counted:
	case <-time.After(censusWait):
		if !suspected {
			return
		}
		s.opts.Logger.Info("counting all keys, because the last process found damage or ended during a compaction")
		<-s.counted
	}
	if len(s.DamagedPartitions()) == 0 { // new damage is not on disk yet
		s.guard.Verified()
	}
}

// startCensus starts one pass over the keys that the store has at its start. The pass
// compares them with the checkpoints, finds their [Usage], and tells the value log which
// values are in use. It closes s.counted at its end. Nothing else may use the store during the call.
func (s *Store) startCensus(ctx context.Context) {
	written := map[generation]*Sum{} // nil if the sum is unknown
	for _, g := range s.garbage {
		written[g] = nil
	}
	for partition := range s.damaged {
		for _, g := range s.held(partition) {
			written[g] = nil
		}
	}
	for partition, c := range s.checkpoints {
		written[generation{partition, c.Generation}] = &c.Sum
	}
	loads := maps.Clone(s.loads)
	for partition, l := range loads {
		written[generation{partition, l.generation}] = new(l.loaded.Sum)
	}
	for g, sum := range written {
		if sum != nil {
			s.tallies[g] = tally{partial: true}
		}
	}
	txn := s.db.NewTransaction(false)
	it := txn.NewIterator(badger.IteratorOptions{})
	s.background.Go(func() {
		defer close(s.counted)
		defer txn.Discard()
		defer it.Close()
		all := true
		for g, sum := range written {
			counted, damage := s.count(ctx, it, g, sum)
			if ctx.Err() != nil {
				return
			}
			all = all && counted
			if l := loads[g.partition]; damage != nil && l != nil && l.generation == g.number {
				_ = s.discardLoad(g.partition) // the store itself reports its failure
			}
			_ = s.notice(g, damage)
		}
		if !all {
			s.opts.Logger.Warn("cannot count the large values; their space is not freed before the next start")
			return
		}
		s.values.Counted()
	})
}

// count is the census of one generation. counted is false if not all its keys can be read.
func (s *Store) count(ctx context.Context, it *badger.Iterator, g generation, written *Sum) (counted bool, damage error) {
	var found Sum
	var usage Usages
	err := g.headers(ctx, it, nil, nil, func(key []byte, item current) {
		usage = s.counting(usage, 1, item.shape(key))
		found.add(item.hash)
		if at := item.at; at.Length > 0 && !s.values.Use(at) && damage == nil {
			damage = fmt.Errorf("%w: partition %d has values in file %x, which is missing or too short", ErrCorrupt, g.partition, at.File)
		}
	})
	if err != nil {
		return false, fmt.Errorf("%w: %w", errLostWrites, err)
	}
	if written != nil && found.Count == written.Count && found.Digest != written.Digest {
		return true, s.judgeDigest(it, g, found, *written)
	}
	if written != nil && found != *written {
		return true, s.compare(g, found, *written)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if t := s.tallies[g]; t.partial {
		s.tallies[g] = tally{Usages: t.plus(usage)}
	}
	return true, damage
}
