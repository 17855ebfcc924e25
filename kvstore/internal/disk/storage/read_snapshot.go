package storage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"runtime/debug"
	"sync"

	"github.com/dgraph-io/badger/v4"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/disk/storage/layout"
)

// ReadSnapshot is a read-only view of a partition at one point in time. It can be read
// in pieces, from any key on. Badger keeps the data of an open ReadSnapshot, which
// takes disk space when they are overwritten. Its methods may be called concurrently,
// except Close, which must be called last.
type ReadSnapshot struct {
	store      *Store
	view       *view
	generation layout.Generation
	empty      bool

	// mu guards the progress of CheckKeys: found is the sum of the items below checked.
	mu      sync.Mutex
	found   Sum
	checked []byte
}

// ReadSnapshot returns a view of the partition after the last applied transaction. It
// never waits for a write. The caller must close it.
func (s *Store) ReadSnapshot(partition uint32) (*ReadSnapshot, error) {
	if err := s.begin(); err != nil {
		return nil, err
	}
	r := &ReadSnapshot{store: s}
	defer s.opening(r)()
	r.view = s.acquire() // not nil: the store waits for Done before it closes
	number, ok := r.view.generations[partition]
	r.generation, r.empty = layout.Generation{Partition: partition, Number: number}, !ok
	return r, nil
}

// Get is [Store.Get] for the snapshot. It does not notice that the partition lacks keys.
func (r *ReadSnapshot) Get(key []byte) (Value, error) {
	value, _, err := r.store.get(r.view, r.generation.Partition, key, math.MaxInt)
	if outdated := r.store.checkView(r.view); outdated != nil {
		return Value{}, outdated
	}
	return value, r.store.notice(r.generation, err)
}

// ItemError says that the value of one key is damaged. The items after it may be intact.
type ItemError struct {
	Key []byte
	// Err wraps [ErrCorrupt].
	Err error
}

func (e *ItemError) Error() string { return e.Err.Error() }

func (e *ItemError) Unwrap() error { return e.Err }

// These are the extremes for the argument maxValue of [ReadSnapshot.Items].
const (
	KeysOnly  = 0
	AllValues = math.MaxInt
)

// Items calls f for each item whose key has the prefix and is not below from, in
// order of the keys, until f returns false. f may keep the items.
//
// Items returns an [ItemError] at a damaged item. It does not notice missing items. If the
// partition is known to lack some, it returns ErrCorrupt after the last one, so that the
// others can be rescued.
//
// A value with more than maxValue bytes may be left out, with its size in [Item.Unread]. With
// [KeysOnly], the items have neither data nor sizes. Corruption of unread data is not noticed.
func (r *ReadSnapshot) Items(prefix, from []byte, maxValue int, f func(Item) bool) (err error) {
	if r.empty {
		return nil
	}
	if bytes.Compare(from, prefix) < 0 {
		from = prefix
	}
	defer func() { err = r.store.notice(r.generation, err) }()
	defer recovered(&err, debug.SetPanicOnFault(true))
	it, err := r.iterator(prefix)
	if err != nil {
		return err
	}
	defer it.Close()
	for it.Seek(r.generation.Key(from)); it.Valid(); it.Next() {
		key := bytes.Clone(it.Item().Key()[layout.ItemPrefix:])
		v, unread, err := r.readUpTo(it.Item(), maxValue)
		if errors.Is(err, ErrCorrupt) {
			return &ItemError{Key: key, Err: err}
		}
		if err != nil {
			return err
		}
		if !f(Item{Key: key, Value: v, Unread: unread}) {
			return nil
		}
	}
	return r.store.incomplete(r.generation.Partition)
}

// readUpTo returns a value for [ReadSnapshot.Items], and its [Item.Unread].
func (r *ReadSnapshot) readUpTo(item *badger.Item, maxValue int) (v Value, unread int, err error) {
	if maxValue == KeysOnly {
		v, err = readHeader(item, r.generation)
		return v, 0, err
	}
	v, size, err := r.store.readItemUpTo(item, r.generation, maxValue)
	return v, size - len(v.Data), err
}

// Incomplete reports whether [ReadSnapshot.Items] has returned all items, but the partition lacks some.
func Incomplete(err error) bool { return errors.Is(err, errIncomplete) }

// iterator returns an iterator over the keys with the prefix, or [ErrOutdated].
func (r *ReadSnapshot) iterator(prefix []byte) (*badger.Iterator, error) {
	it := r.view.txn.NewIterator(badger.IteratorOptions{Prefix: r.generation.Key(prefix)})
	if err := r.store.checkView(r.view); err != nil {
		it.Close()
		return nil, err
	}
	return it, nil
}

// CheckKeys counts the keys below the given one, from where the last call ended. With nil,
// it counts the remaining keys, and returns [ErrCorrupt] unless the count and the digest
// are those of the checkpoint. It reads no large values.
func (r *ReadSnapshot) CheckKeys(ctx context.Context, below []byte) (err error) {
	if r.empty {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	defer func() { err = r.store.notice(r.generation, err) }()
	defer recovered(&err, debug.SetPanicOnFault(true))
	c, unreadable := readCheckpoint(r.view.txn, r.generation.Partition)
	it, err := r.iterator(nil)
	if err != nil {
		return err
	}
	defer it.Close()
	if errors.Is(unreadable, ErrNotFound) {
		return fmt.Errorf("%w: the checkpoint of partition %d is missing", errIncomplete, r.generation.Partition)
	} else if unreadable != nil {
		return unreadable
	}
	err = headers(ctx, r.generation, it, r.checked, below, func(key []byte, item current) {
		r.found.add(item.hash)
		r.checked = append(append(r.checked[:0], key...), 0)
	})
	if err != nil || below != nil {
		return err
	}
	return r.store.compare(r.generation, r.found, c.Sum)
}

// readHeader returns the value of an item without its data, and does not verify it.
func readHeader(item *badger.Item, g layout.Generation) (v Value, err error) {
	err = item.Value(func(b []byte) error {
		if err := layout.Stored(b).Check(); err != nil {
			return fmt.Errorf("key %q of partition %d: %w", item.Key()[layout.ItemPrefix:], g.Partition, err)
		}
		v = layout.Stored(b).WithoutData()
		return nil
	})
	return v, err
}

// Close releases the snapshot. It must be called exactly once.
func (r *ReadSnapshot) Close() {
	r.view.release()
	r.store.hasClosed(r)
	r.store.users.Done()
}
