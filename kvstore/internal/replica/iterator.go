package replica

import (
	"bytes"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
)

// Iterator reads the committed keys of a partition in order. It merges two sorted sequences: the
// keys in the storage, and the recent writes that the storage may lack. A recent write replaces a
// stored key.
//
// It does not skip deleted keys and expired values, but returns them like the others. So each call
// of Next is quick even among a million deleted keys, and the caller decides how many to pass
// before it takes a break. Only one goroutine may use it at a time.
//
// Invariant: nextStored and nextRecent are the first entries of their sequences that the iterator
// has not passed. The current entry is the one whose key comes first.
type Iterator struct {
	stored storedEntries
	// recent returns the next recent write, with its data.
	recent  func() storage.Entry
	reverse bool
	// dirty is the first key that the iterator must neither reach nor pass, or nil: see [Replica.CleanView].
	dirty []byte

	// nextStored or nextRecent has no key if its sequence has ended.
	nextStored, nextRecent storage.Entry
	// atStored is set if nextStored has the current key, and atRecent if nextRecent has it. Both
	// are set if a recent write replaces a stored key.
	atStored, atRecent bool
}

// storedEntries is a sorted sequence of keys in the storage. [storage.Iterator] describes the methods.
type storedEntries interface {
	Next() (storage.Entry, error)
	Data(storage.Entry) ([]byte, error)
	Close()
}

// newIterator returns an iterator that is before its first key. Closing the iterator closes stored.
func newIterator(stored storedEntries, recent func() storage.Entry, reverse bool) *Iterator {
	return &Iterator{
		stored:   stored,
		recent:   recent,
		reverse:  reverse,
		atStored: true,
		atRecent: true,
	}
}

// Next moves to the next key. After an error, the iterator can only be closed.
func (it *Iterator) Next() error {
	if it.atRecent {
		it.nextRecent = it.recent()
	}
	if it.atStored {
		var err error
		it.nextStored, err = it.stored.Next()
		if err != nil {
			return err
		}
	}
	order := it.compareNext()
	it.atRecent = order <= 0
	it.atStored = order >= 0
	if key := it.Entry().Key; it.dirty != nil && (key == nil || compareKeys(key, it.dirty, it.reverse) >= 0) {
		return errNotClean
	}
	return nil
}

// compareNext is negative if nextRecent comes first, positive if nextStored does, and 0 if both
// have the same key.
func (it *Iterator) compareNext() int {
	switch {
	case it.nextRecent.Key == nil:
		return 1
	case it.nextStored.Key == nil:
		return -1
	default:
		return compareKeys(it.nextRecent.Key, it.nextStored.Key, it.reverse)
	}
}

// compareKeys orders two keys in the direction of an iterator.
func compareKeys(a, b []byte, reverse bool) int {
	if reverse {
		return bytes.Compare(b, a)
	}
	return bytes.Compare(a, b)
}

// Entry returns the current key, or an entry without a key at the end. Next overwrites the entry,
// but the caller may keep its key. The entry may lack its data: see [Iterator.Data].
func (it *Iterator) Entry() *storage.Entry {
	if it.atRecent {
		return &it.nextRecent
	}
	return &it.nextStored
}

// Data returns the value of the current key. The caller must not call it for an entry that is a
// deletion. A large value is read from the disk only now.
func (it *Iterator) Data() ([]byte, error) {
	if it.atRecent {
		return it.nextRecent.Data, nil
	}
	return it.stored.Data(it.nextStored)
}

// Close releases the storage. It must be called exactly once.
func (it *Iterator) Close() { it.stored.Close() }
