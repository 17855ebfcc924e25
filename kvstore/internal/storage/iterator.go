package storage

import (
	"bytes"
	"fmt"
	"runtime/debug"
	"slices"

	"github.com/dgraph-io/badger/v4"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
)

// The allocations for the entries of an [Iterator] double from the first size to the second.
const (
	firstEntryBytes = 512
	maxEntryBytes   = 4 << 10
)

// Iterator reads a range of keys of one partition from a snapshot, in either direction. It also
// returns deleted keys that still take space. So each step is short, and the caller decides how
// many of them to pass. Only one goroutine may use it at a time.
type Iterator struct {
	snapshot *ReadSnapshot
	it       *badger.Iterator // nil if the partition has no data
	// from and below are the bounds of the range, as keys of Badger.
	from, below []byte
	reverse     bool
	// passed counts the deleted keys.
	passed uint64
	// memory has the last entries. Its spare capacity takes the next ones.
	memory []byte
}

// Entry is a key that an [Iterator] has found.
type Entry struct {
	// Value has no data: see [Iterator.Data].
	Item
	Deleted bool
	// Size is the size of the data.
	Size   int
	stored layout.Stored
}

// Iterate returns an iterator over the keys from one key to below another. It returns
// [ErrCorrupt] if the partition is known to lack keys. The caller must close the iterator.
func (s *Store) Iterate(partition uint32, from, below []byte, reverse bool) (_ *Iterator, err error) {
	if err := s.incomplete(partition); err != nil {
		return nil, err
	}
	r, err := s.ReadSnapshot(partition)
	if err != nil {
		return nil, err
	}
	i := &Iterator{
		snapshot: r,
		from:     r.generation.Key(from),
		below:    r.generation.Key(below),
		reverse:  reverse,
	}
	if r.empty {
		return i, nil
	}
	if err := i.seek(); err != nil {
		i.Close()
		return nil, s.notice(r.generation, err)
	}
	return i, nil
}

func (i *Iterator) seek() (err error) {
	defer recovered(&err, debug.SetPanicOnFault(true))
	r := i.snapshot
	// Without AllVersions, one step passes any number of deleted keys, in reverse even those of
	// other partitions.
	i.it = r.view.txn.NewIterator(badger.IteratorOptions{Prefix: r.generation.Key(nil), Reverse: i.reverse, AllVersions: true})
	if err := r.store.checkView(r.view); err != nil {
		return err
	}
	if !i.reverse {
		i.it.Seek(i.from)
		return nil
	}
	i.it.Seek(i.below)
	for i.at(i.below) { // that key is not in the range
		i.it.Next()
	}
	return nil
}

// Next returns the next key. At the end of the range, the entry has none. The caller may keep
// the entry.
func (i *Iterator) Next() (Entry, error) {
	e, err := i.next()
	if err != nil {
		err = i.snapshot.store.notice(i.snapshot.generation, err)
	}
	return e, err
}

func (i *Iterator) next() (e Entry, err error) {
	defer recovered(&err, debug.SetPanicOnFault(true))
	if !i.inRange() {
		return Entry{}, nil
	}
	key := i.keep(i.it.Item().Key())
	e.Key = key[layout.ItemPrefix:]
	if err := i.readNewest(key, &e); err != nil {
		return Entry{}, err
	}
	if e.Deleted {
		i.passed++
		return e, nil
	}
	if err := e.stored.Check(); err != nil {
		return Entry{}, fmt.Errorf("key %q of partition %d: %w", e.Key, i.snapshot.generation.Partition, err)
	}
	e.Value = e.stored.WithoutData()
	e.Size = len(e.stored) - layout.ValueHeader
	if at := e.stored.Location(); at.Length > 0 {
		e.Size = at.ValueBytes(len(key))
	}
	return e, nil
}

// readNewest passes all versions of a key of Badger, and keeps the newest in e. In reverse, that
// version comes last.
func (i *Iterator) readNewest(key []byte, e *Entry) (err error) {
	var newest uint64
	for ; i.at(key); i.it.Next() {
		item := i.it.Item()
		if item.Version() <= newest {
			continue
		}
		newest = item.Version()
		e.Deleted = item.IsDeletedOrExpired()
		if e.Deleted {
			continue
		}
		err = item.Value(func(stored []byte) error {
			e.stored = i.keep(stored)
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// keep returns a copy that stays valid. Several copies share an allocation.
func (i *Iterator) keep(b []byte) []byte {
	if len(b) > cap(i.memory)-len(i.memory) {
		size := min(max(2*cap(i.memory), firstEntryBytes), maxEntryBytes)
		i.memory = make([]byte, 0, max(size, len(b)))
	}
	start := len(i.memory)
	i.memory = append(i.memory, b...)
	return slices.Clip(i.memory[start:])
}

// inRange reports whether the iterator is at a key of its range.
func (i *Iterator) inRange() bool {
	if i.it == nil || !i.it.Valid() {
		return false
	}
	key := i.it.Item().Key()
	return bytes.Compare(key, i.from) >= 0 && bytes.Compare(key, i.below) < 0
}

// at reports whether the iterator is at a version of a key of Badger.
func (i *Iterator) at(key []byte) bool {
	return i.it.Valid() && bytes.Equal(i.it.Item().Key(), key)
}

// Data reads and verifies the data of an entry that is not deleted.
func (i *Iterator) Data(e Entry) ([]byte, error) {
	r := i.snapshot
	v, err := r.store.read(r.generation, e.Key, e.stored)
	return v.Data, r.store.notice(r.generation, err)
}

// Close releases the snapshot. It must be called exactly once.
func (i *Iterator) Close() {
	if i.it != nil {
		i.it.Close()
	}
	i.snapshot.store.passed.Add(i.passed)
	i.snapshot.Close()
}
