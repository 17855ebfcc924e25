package storage

import (
	"errors"
	"runtime/debug"
	"sync/atomic"

	"github.com/dgraph-io/badger/v4"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/disk/storage/guard"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/disk/valuelog"
)

// view is a read transaction that concurrent reads share, with the generations that
// were current when it began. Sharing it avoids Badger's own bookkeeping, in which
// a read that starts during a commit waits for the fsync.
type view struct {
	era         guard.Era
	txn         *badger.Txn
	generations map[uint32]uint64
	// refs counts the readers, and the store while the view is current.
	refs atomic.Int64
	gone chan struct{}
}

// acquire returns the current view, or nil when the store is closed.
func (s *Store) acquire() *view {
	for {
		v := s.view.Load()
		if v == nil {
			return nil
		}
		if n := v.refs.Load(); n > 0 && v.refs.CompareAndSwap(n, n+1) {
			return v
		}
	}
}

func (v *view) release() {
	if v.refs.Add(-1) == 0 {
		v.txn.Discard()
		close(v.gone)
	}
}

// publish makes committed data visible to reads. switched must be set if a
// partition has a new generation or none any more. The caller holds s.writeLock.
func (s *Store) publish(switched bool) {
	old := s.view.Load()
	v := &view{era: s.guard.Era(), txn: s.db.NewTransaction(false), gone: make(chan struct{})}
	v.refs.Store(1)
	if switched {
		v.generations = s.generations()
	} else {
		v.generations = old.generations
	}
	s.view.Store(v)
	if old != nil {
		old.release()
	}
}

// checkView returns nil if the reads of v have missed no key so far. After [ErrOutdated],
// the current view is a newer one.
func (s *Store) checkView(v *view) error {
	err := s.guard.Check(v.era)
	if errors.Is(err, ErrOutdated) && s.view.Load() == v {
		if err := s.begin(); err != nil {
			return err
		}
		defer s.users.Done()
		s.republish()
	}
	return err
}

func (s *Store) generations() map[uint32]uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	live := make(map[uint32]uint64, len(s.checkpoints))
	for partition, c := range s.checkpoints {
		live[partition] = c.Generation
	}
	return live
}

// Get returns the value of key after the last applied transaction. It returns
// [ErrNotFound] if the key does not exist, and [ErrCorrupt] if its value is
// damaged or may have been lost. It waits for writes only while Badger's tables are
// repaired. The caller owns the data.
func (s *Store) Get(partition uint32, key []byte) (Value, error) {
	v, _, err := s.lookUp(partition, key, true)
	return v, err
}

// Head is like [Store.Get], but does not read a large value from the value log. It also
// returns the size of the data. For a large value, v.Data is nil and nothing is verified,
// because the checksum covers the data.
func (s *Store) Head(partition uint32, key []byte) (v Value, size int, err error) {
	return s.lookUp(partition, key, false)
}

func (s *Store) lookUp(partition uint32, key []byte, readLarge bool) (Value, int, error) {
	incomplete := s.incomplete(partition)
	if errors.Is(incomplete, errLostWrites) {
		return Value{}, 0, incomplete
	}
	for {
		v := s.acquire()
		if v == nil {
			return Value{}, 0, ErrClosed
		}
		value, size, err := s.get(v, partition, key, readLarge)
		invalid := s.checkView(v)
		v.release()
		if errors.Is(invalid, ErrOutdated) {
			continue
		} else if invalid != nil {
			return Value{}, 0, invalid
		}
		if errors.Is(err, valuelog.ErrRemoved) && s.view.Load() != v {
			continue // the value was moved, as the current view shows
		}
		if incomplete != nil && errors.Is(err, ErrNotFound) {
			return Value{}, 0, incomplete
		}
		return value, size, s.notice(generation{partition, v.generations[partition]}, err)
	}
}

func (s *Store) get(v *view, partition uint32, key []byte, readLarge bool) (_ Value, size int, err error) {
	number, ok := v.generations[partition]
	if !ok {
		return Value{}, 0, ErrNotFound
	}
	g := generation{partition, number}
	defer recovered(&err, debug.SetPanicOnFault(true))
	item, err := v.txn.Get(g.key(key))
	if err != nil {
		return Value{}, 0, translate(err)
	}
	b, err := item.ValueCopy(nil)
	if err != nil {
		return Value{}, 0, err
	}
	if !readLarge && stored(b).intact() {
		// Only a large value has a location. If its size is impossible, read reports the damage.
		if size = stored(b).location().ValueBytes(len(item.Key())); size >= largeValue {
			return stored(b).withoutData(), size, nil
		}
	}
	value, err := s.read(g, item.Key()[itemPrefix:], b)
	return value, len(value.Data), err
}
