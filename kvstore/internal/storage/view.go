package storage

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"runtime/debug"
	"sync/atomic"

	"github.com/dgraph-io/badger/v4"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/guard"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/valuelog"
)

// view is a read transaction that concurrent reads share, with the generations that
// were current when it began. Sharing it avoids Badger's own bookkeeping, in which
// a read that starts during a commit waits for the fsync.
type view struct {
	era         guard.Era
	txn         *badger.Txn
	generations map[uint32]uint64
	bounds      map[uint32]*keyBounds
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
// partition has a new generation or none any more.
func (s *Store) publish(switched bool) {
	s.publishing <- struct{}{}
	defer func() { <-s.publishing }()
	s.publishLocked(switched)
}

// publishLocked is [Store.publish] for a caller that holds s.publishing.
func (s *Store) publishLocked(switched bool) {
	old := s.view.Load()
	v := &view{era: s.guard.Era(), gone: make(chan struct{})}
	v.refs.Store(1)
	if switched {
		v.generations, v.bounds = s.generations()
	} else {
		v.generations = old.generations
		v.bounds = old.bounds
	}
	// Another stripe may begin a partition at any time. A transaction that begins after the
	// generations were listed has all their data.
	v.txn = s.db.NewTransaction(false)
	s.view.Store(v)
	if old != nil {
		old.release()
	}
}

// republish publishes a new view of the committed data. Badger can drop older
// versions when no read uses the old view any more.
func (s *Store) republish() { s.publish(false) }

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

// generations returns the current generation of each partition, and the bounds of those that have some.
func (s *Store) generations() (map[uint32]uint64, map[uint32]*keyBounds) {
	s.mu.Lock()
	defer s.mu.Unlock()
	live := make(map[uint32]uint64, len(s.checkpoints))
	for partition, c := range s.checkpoints {
		live[partition] = c.Generation
	}
	return live, maps.Clone(s.bounds)
}

// Value is the value of a key, with its version and expiry.
type Value = layout.Value

// Get returns the value of key after the last applied transaction. It returns
// [ErrNotFound] if the key does not exist, and [ErrCorrupt] if its value is
// damaged or may have been lost. It waits for writes only while Badger's tables are
// repaired. The caller owns the data.
func (s *Store) Get(partition uint32, key []byte) (Value, error) {
	v, _, err := s.GetUpTo(partition, key, math.MaxInt)
	return v, err
}

// Describe is like [Store.Get], but does not read a large value from the value log. It also
// returns the size of the data. For a large value, v.Data is nil and nothing is verified,
// because the checksum covers the data.
func (s *Store) Describe(partition uint32, key []byte) (v Value, size int, err error) {
	return s.GetUpTo(partition, key, 0)
}

// GetUpTo is like [Store.Get] for a value of at most maxSize bytes, and like [Store.Describe] for a
// longer one.
func (s *Store) GetUpTo(partition uint32, key []byte, maxSize int) (Value, int, error) {
	incomplete := s.incomplete(partition)
	if errors.Is(incomplete, errLostWrites) {
		return Value{}, 0, incomplete
	}
	for {
		v := s.acquire()
		if v == nil {
			return Value{}, 0, ErrClosed
		}
		if incomplete == nil && v.bounds[partition].excludes(key) {
			v.release()
			return Value{}, 0, ErrNotFound
		}
		value, size, err := s.get(v, partition, key, maxSize)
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
		return value, size, s.notice(layout.Generation{Partition: partition, Number: v.generations[partition]}, err)
	}
}

func (s *Store) get(v *view, partition uint32, key []byte, maxSize int) (_ Value, size int, err error) {
	number, ok := v.generations[partition]
	if !ok {
		return Value{}, 0, ErrNotFound
	}
	g := layout.Generation{Partition: partition, Number: number}
	defer recovered(&err, debug.SetPanicOnFault(true))
	item, err := v.txn.Get(g.Key(key))
	if err != nil {
		return Value{}, 0, translate(err)
	}
	return s.readItemUpTo(item, g, maxSize)
}

// readItemUpTo returns the value of an item and its size. It leaves out the data of a value in the value log
// that has more than maxSize bytes.
func (s *Store) readItemUpTo(item *badger.Item, g layout.Generation, maxSize int) (_ Value, size int, err error) {
	b, err := item.ValueCopy(nil)
	if err != nil {
		return Value{}, 0, err
	}
	if maxSize < math.MaxInt && layout.Stored(b).Intact() {
		// Only a large value has a location. If its size is impossible, read reports the damage.
		if size = layout.Stored(b).Location().ValueBytes(len(item.Key())); size >= valuelog.MinValue && size > maxSize {
			return layout.Stored(b).WithoutData(), size, nil
		}
	}
	key := item.Key()[layout.ItemPrefix:]
	value, err := s.read(g, key, b)
	if err != nil && maxSize == 0 && layout.Stored(b).Intact() && s.isLost(g, key) {
		// A command such as DEL needs only the header. A size of 0 would claim that the value is empty.
		lost := layout.Stored(b).PlaceholderItem(key)
		return lost.Value, max(1, lost.Placeholder.Size), nil
	}
	return value, len(value.Data), err
}

// read returns the verified value of key in generation g, whose stored form is b. The
// data of a small value point into b. The error wraps [valuelog.ErrRemoved] if the
// value was moved after the caller had read b.
func (s *Store) read(g layout.Generation, key []byte, b layout.Stored) (Value, error) {
	if err := b.Check(); err != nil {
		return Value{}, corruptItem(key, fmt.Errorf("key %q of partition %d: %w", key, g.Partition, err))
	}
	return verified(g, key, b, func() ([]byte, error) { return s.values.Read(g.Key(key), b.Location()) })
}

// verified returns the value whose intact stored form is b, if its checksum matches. readLarge reads
// the data from the value log.
func verified(g layout.Generation, key []byte, b layout.Stored, readLarge func() ([]byte, error)) (Value, error) {
	v := b.WithoutData()
	v.Data = b[layout.ValueHeader:len(b):len(b)]
	if b.Format() == layout.FormatLarge {
		data, err := readLarge()
		if err != nil {
			return Value{}, corruptItem(key, fmt.Errorf("%w: key %q of partition %d: %w", ErrCorrupt, key, g.Partition, err))
		}
		v.Data = data
	}
	if layout.ValueCRC(g.Partition, key, v) != b.CRC() {
		return Value{}, mismatch(g, key)
	}
	return v, nil
}
