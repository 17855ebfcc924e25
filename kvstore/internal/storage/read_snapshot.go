package storage

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"runtime/debug"
	"sync"
	"sync/atomic"

	"github.com/dgraph-io/badger/v4"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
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
	// incomplete is set if the partition lacked keys at the start. A repair does not reach the snapshot.
	incomplete error
	// repairs is the store's number of repairs at the start.
	repairs uint64
	// bulk is set by ReadAhead.
	bulk bool
	// paused is where the last call of Items has stopped, or nil. A call takes it out while it runs.
	paused atomic.Pointer[pausedRead]

	// mu guards the progress of CheckKeys: found is the sum of the items below checked.
	mu      sync.Mutex
	found   Sum
	checked []byte
}

// pausedRead keeps a window of the keys with a prefix between two pages of a scan.
type pausedRead struct {
	prefix string
	window *window
}

// ReadSnapshot returns a view of the partition after the last applied transaction. It
// never waits for a write. The caller must close it.
func (s *Store) ReadSnapshot(partition uint32) (*ReadSnapshot, error) {
	if err := s.begin(); err != nil {
		return nil, err
	}
	r := &ReadSnapshot{store: s, repairs: s.repairs.Load(), incomplete: s.incomplete(partition)}
	defer s.opening(r)()
	r.view = s.acquire() // not nil: the store waits for Done before it closes
	number, ok := r.view.generations[partition]
	r.generation, r.empty = layout.Generation{Partition: partition, Number: number}, !ok
	return r, nil
}

// ReadAhead announces that the caller will read its keys to the end, as a backup does. Items then
// spends memory to save reads. The call must precede all others.
func (r *ReadSnapshot) ReadAhead() { r.bulk = true }

// Get is [Store.Get] for the snapshot. It does not notice that the partition lacks keys.
func (r *ReadSnapshot) Get(key []byte) (Value, error) {
	value, _, err := r.store.get(r.view, r.generation.Partition, key, math.MaxInt)
	if outdated := r.store.checkView(r.view); outdated != nil {
		return Value{}, outdated
	}
	return value, r.notice(err)
}

// notice is like [Store.notice], but returns [ErrOutdated] for corruption that was repaired after the
// snapshot was taken. Only the snapshot still has that corruption, so the partition stays intact.
func (r *ReadSnapshot) notice(err error) error {
	if errors.Is(err, ErrCorrupt) && r.predatesRepair() {
		return ErrOutdated
	}
	return r.store.notice(r.generation, err)
}

func (r *ReadSnapshot) predatesRepair() bool {
	r.store.mu.Lock()
	defer r.store.mu.Unlock()
	return r.store.lastRepair[r.generation.Partition] > r.repairs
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
	defer func() { err = r.notice(err) }()
	w, first, err := r.windowAt(prefix, from)
	for err == nil {
		for i := first; i < w.len(); i++ {
			item, err := w.item(i, maxValue)
			if err != nil {
				w.close()
				return &ItemError{Key: item.Key, Err: err}
			}
			if !f(item) {
				r.pause(&pausedRead{prefix: string(prefix), window: w})
				return nil
			}
		}
		if w.next == nil {
			err = cmp.Or(w.err, r.store.incomplete(r.generation.Partition), r.incomplete)
			break
		}
		first = 0
		err = r.advance(w, prefix, w.next)
	}
	w.close()
	return err
}

// windowAt returns a window with the first key that is not below from, and the index of that key. The
// caller must close or pause the window, also after an error.
func (r *ReadSnapshot) windowAt(prefix, from []byte) (w *window, index int, err error) {
	if paused := r.paused.Swap(nil); paused != nil {
		index, found := paused.window.find(from)
		if paused.prefix == string(prefix) && (found || index > 0 && index < paused.window.len()) {
			return paused.window, index, r.store.checkView(r.view)
		}
		paused.window.close()
	}
	w = r.store.newWindow(r.generation, r.bulk)
	return w, 0, r.advance(w, prefix, from)
}

// advance fills a window with the keys that have the prefix and are not below from.
func (r *ReadSnapshot) advance(w *window, prefix, from []byte) (err error) {
	defer recovered(&err, debug.SetPanicOnFault(true))
	it, err := r.iterator(prefix)
	if err != nil {
		return err
	}
	defer it.Close()
	it.Seek(r.generation.Key(from))
	w.advance(it)
	// A corrupt table can have keys out of order, and the reader would never end.
	if w.next != nil && bytes.Compare(w.next, from) <= 0 {
		return fmt.Errorf("%w: the keys of partition %d are out of order", ErrCorrupt, r.generation.Partition)
	}
	return nil
}

// pause replaces the paused read.
func (r *ReadSnapshot) pause(read *pausedRead) {
	if old := r.paused.Swap(read); old != nil {
		old.window.close()
	}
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
func (r *ReadSnapshot) CheckKeys(ctx context.Context, below []byte) error {
	return r.checkKeys(ctx, below, newPacer(noRest))
}

func (r *ReadSnapshot) checkKeys(ctx context.Context, below []byte, pace *pacer) (err error) {
	if r.empty {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	defer func() { err = r.notice(err) }()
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
		pace.step(ctx)
		r.found.add(item.hash)
		r.checked = append(append(r.checked[:0], key...), 0)
	})
	if err != nil || below != nil {
		return err
	}
	return r.store.compare(r.generation, r.found, c.Sum)
}

// Close releases the snapshot. It must be called exactly once.
func (r *ReadSnapshot) Close() {
	r.pause(nil)
	r.view.release()
	r.store.hasClosed(r)
	r.store.users.Done()
}
