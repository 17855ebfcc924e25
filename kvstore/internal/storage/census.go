package storage

import (
	"bytes"
	"context"
	"fmt"
	"runtime/debug"
	"strings"

	"github.com/dgraph-io/badger/v4"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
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
func (s *Store) compare(g layout.Generation, found, written Sum) error {
	if found == written {
		return nil
	}
	damage := errIncomplete
	if found.Count != written.Count || s.unchecked {
		damage = errLostWrites
	}
	return fmt.Errorf("%w: the %d items of partition %d are not the %d that were written",
		damage, found.Count, g.Partition, written.Count)
}

// headers calls f for the items of g that are not below from, and below to unless that is
// nil. It reads no large values.
func headers(ctx context.Context, g layout.Generation, it *badger.Iterator, from, to []byte, f func(key []byte, item current)) (err error) {
	defer recovered(&err, debug.SetPanicOnFault(true))
	var h layout.Hasher
	prefix := g.AppendPrefix(nil)
	for it.Seek(g.Key(from)); it.ValidForPrefix(prefix); it.Next() {
		key := it.Item().Key()[layout.ItemPrefix:]
		if to != nil && bytes.Compare(key, to) >= 0 {
			break
		}
		err := it.Item().Value(func(b []byte) error {
			if layout.Stored(b).Intact() {
				f(key, describe(&h, b, key))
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

// takeCensus reads all keys of the store. It compares them with the checkpoints, finds their [Usage],
// and tells the value log which values are in use. Nothing else may use the store meanwhile: until
// the keys are verified, one that is lost would read as absent.
func (s *Store) takeCensus() {
	if s.countAll() {
		s.values.Counted()
	} else {
		s.opts.Logger.Warn("cannot count the large values; their space is not freed before the next start")
	}
	if len(s.DamagedPartitions()) > 0 {
		return // new damage is not on disk yet
	}
	s.guard.Verified()
	if err := s.guard.RemoveStaleMemtables(); err != nil {
		s.opts.Logger.Warn("cannot remove stale memtables; the next start tries again", "error", err)
	}
}

// countAll counts each generation, and records its damage. It reports whether all keys could be read.
func (s *Store) countAll() (allCounted bool) {
	txn := s.db.NewTransaction(false)
	defer txn.Discard()
	it := txn.NewIterator(badger.IteratorOptions{})
	defer it.Close()
	allCounted = true
	for g, sum := range s.writtenSums() {
		if sum != nil {
			s.tallies[g] = tally{partial: true}
		}
		counted, damage := s.count(it, g, sum)
		if !counted {
			allCounted = false
		}
		if l := s.loads[g.Partition]; damage != nil && l != nil && l.generation == g.Number {
			_ = s.discardLoad(g.Partition) // the store itself reports its failure
		}
		_ = s.notice(g, damage)
	}
	return allCounted
}

// writtenSums returns all generations except garbage, with the sums that their items should have. A
// sum is nil if it is unknown.
func (s *Store) writtenSums() map[layout.Generation]*Sum {
	written := map[layout.Generation]*Sum{}
	for partition := range s.damaged {
		for _, g := range s.held(partition) {
			written[g] = nil
		}
	}
	for partition, c := range s.checkpoints {
		written[layout.Generation{Partition: partition, Number: c.Generation}] = &c.Sum
	}
	for partition, l := range s.loads {
		written[layout.Generation{Partition: partition, Number: l.generation}] = new(l.loaded.Sum)
	}
	return written
}

// count is the census of one generation. counted is false if not all its keys can be read.
func (s *Store) count(it *badger.Iterator, g layout.Generation, written *Sum) (counted bool, damage error) {
	var found Sum
	var usage Usages
	err := headers(context.Background(), g, it, nil, nil, func(key []byte, item current) {
		usage = s.Counter().Add(usage, 1, item.shape(key))
		found.add(item.hash)
		if item.at.Length == 0 {
			return // a small value
		}
		exists := s.values.Use(item.at.RefFrom(it.Item().Key()))
		if !exists && damage == nil {
			damage = fmt.Errorf("%w: partition %d has values in file %x, which is missing or too short", ErrCorrupt, g.Partition, item.at.File)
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
	if written != nil {
		s.tallies[g] = tally{Usages: usage}
	}
	return true, damage
}

// judgeDigest returns the damage of a generation whose count matches, and whose digest does not.
//
// If damage hides an entry of a table, Badger returns the entry before it from another table. The
// count of the keys then still matches, and only the digest differs. A flipped bit in the header of
// one value has the same signs, but leaves all other keys usable. judgeDigest tells the two apart.
func (s *Store) judgeDigest(it *badger.Iterator, g layout.Generation, found, written Sum) error {
	damage := s.compare(g, found, written)
	// A write to the damaged key leaves the digest wrong, so the milder verdict of an earlier
	// process stays. Only its text is on disk.
	earlier := s.Damaged(g.Partition)
	if earlier != nil && strings.Contains(earlier.Error(), errIncomplete.Error()+":") {
		return damage
	}
	explained, err := flippedBitExplains(g, it, written.Digest-found.Digest)
	if explained && err == nil {
		return damage
	}
	return fmt.Errorf("%w: the digest of partition %d differs", errLostWrites, g.Partition)
}

// flippedBitExplains reports whether the digest lacks this difference because of one byte in the
// header of a small value.
func flippedBitExplains(g layout.Generation, it *badger.Iterator, difference uint64) (explained bool, err error) {
	defer recovered(&err, debug.SetPanicOnFault(true))
	prefix := g.AppendPrefix(nil)
	for it.Seek(prefix); it.ValidForPrefix(prefix); it.Next() {
		key := it.Item().Key()[layout.ItemPrefix:]
		err = it.Item().Value(func(b []byte) error {
			explained = g.FailsChecksum(key, b) && len(layout.CorrectedHeaders(key, b, difference)) > 0
			return nil
		})
		if explained || err != nil {
			return explained, err
		}
	}
	return false, nil
}
