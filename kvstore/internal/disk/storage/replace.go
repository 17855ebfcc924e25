package storage

import (
	"maps"

	"github.com/dgraph-io/badger/v4"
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
	s.writeLock <- struct{}{}
	defer func() { <-s.writeLock }()
	s.mu.Lock()
	garbage := s.held(partition)
	_, had := s.checkpoints[partition]
	_, damaged := s.damaged[partition]
	s.mu.Unlock()
	if !had && !damaged && c == nil {
		return nil
	}
	err := s.update(func(txn *badger.Txn) error {
		for _, g := range garbage {
			if err := txn.Set(g.mark(), nil); err != nil {
				return err
			}
		}
		if damaged {
			if err := txn.Delete(damageKey(partition)); err != nil {
				return err
			}
		}
		if c == nil {
			return txn.Delete(checkpointKey(partition))
		}
		if err := txn.Delete(generation{partition, c.Generation}.mark()); err != nil {
			return err
		}
		if err := txn.Delete(loadKey(partition)); err != nil {
			return err
		}
		return txn.Set(checkpointKey(partition), c.encode())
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
	maps.DeleteFunc(s.tallies, func(g generation, _ tally) bool {
		return g.partition == partition && (c == nil || g.number != c.Generation)
	})
	if l != nil && s.loads[partition] == l {
		delete(s.loads, partition)
	}
	s.mu.Unlock()
	s.publish(true)
	for _, g := range garbage {
		s.discard(g)
	}
	return nil
}
