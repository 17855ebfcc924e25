package storage

import (
	"maps"

	"github.com/dgraph-io/badger/v4"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
)

// Drop deletes the data of a partition, and its unfinished load. The data become
// garbage, which is deleted in the background. Drop has no effect if there are
// none.
func (s *Store) Drop(partition uint32) error {
	if err := s.begin(); err != nil {
		return err
	}
	defer s.users.Done()
	if err := s.discardLoad(partition); err != nil {
		return err
	}
	return s.replace(partition, nil, nil)
}

// replace switches the partition to the checkpoint c, whose data l has loaded. If c
// is nil, the partition has no data afterwards. The old data become garbage.
func (s *Store) replace(partition uint32, c *Checkpoint, l *load) error {
	w := s.lockStripe(partition)
	defer w.unlock()
	s.mu.Lock()
	garbage := s.held(partition)
	old, had := s.checkpoints[partition]
	bytes := s.tallies[layout.Generation{Partition: partition, Number: old.Generation}].bytes()
	_, damaged := s.damaged[partition]
	s.mu.Unlock()
	if !had && !damaged && c == nil {
		return nil
	}
	// No other stripe may publish the new checkpoint together with the old generation.
	s.publishing <- struct{}{}
	defer func() { <-s.publishing }()
	err := s.update(func(txn *badger.Txn) error {
		for _, g := range garbage {
			if err := txn.Set(g.Mark(), nil); err != nil {
				return err
			}
		}
		if damaged {
			if err := txn.Delete(layout.DamageKey(partition)); err != nil {
				return err
			}
		}
		if c == nil {
			return txn.Delete(layout.CheckpointKey(partition))
		}
		if err := txn.Delete(layout.Generation{Partition: partition, Number: c.Generation}.Mark()); err != nil {
			return err
		}
		if err := txn.Delete(layout.LoadKey(partition)); err != nil {
			return err
		}
		return txn.Set(layout.CheckpointKey(partition), c.encode())
	})
	if err != nil {
		return s.fail("switch generations", err)
	}
	s.mu.Lock()
	if c == nil {
		delete(s.checkpoints, partition)
	} else {
		s.checkpoints[partition] = *c
	}
	delete(s.damaged, partition)
	maps.DeleteFunc(s.tallies, func(g layout.Generation, _ tally) bool {
		return g.Partition == partition && (c == nil || g.Number != c.Generation)
	})
	if l != nil && s.loads[partition] == l {
		delete(s.loads, partition)
	}
	delete(s.bounds, partition)
	s.mu.Unlock()
	s.publishLocked(true)
	_ = w.writers.endPartition(partition) // its values are garbage
	for _, g := range garbage {
		s.discard(g, bytes/int64(len(garbage)))
	}
	return nil
}
