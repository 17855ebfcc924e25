// Package recent has a cache that describes the items of recently written keys. A write
// needs to know which item it replaces, and looking that up in Badger takes longer
// than the write itself.
package recent

import (
	"hash/maphash"
	"slices"
)

// firstSets is the number of buckets with which a cache starts.
const firstSets = 256

// Cache grows with its use, up to a fixed size. It may forget a key, but never returns an
// outdated item. It is not safe for concurrent use.
type Cache[T any] struct {
	seeds [2]maphash.Seed
	sets  []recentSet[T]
	// maxSets limits the growth, and added counts the keys that Put did not find.
	maxSets, added int
}

// recentSet is one bucket of the cache, with the most recently written key first.
type recentSet[T any] [4]recentItem[T]

type recentItem[T any] struct {
	key  Fingerprint
	item T
}

// Fingerprint identifies a key in Badger. Two keys have the same fingerprint with a
// probability of 2^-128. Clients cannot provoke a collision, because the seeds are
// random.
type Fingerprint [2]uint64

// New returns a cache that grows to this many buckets of four keys.
func New[T any](sets int) *Cache[T] {
	return &Cache[T]{
		seeds:   [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()},
		sets:    make([]recentSet[T], min(sets, firstSets)),
		maxSets: sets,
	}
}

// Fingerprint returns the name of a key in this cache.
func (r *Cache[T]) Fingerprint(key []byte) Fingerprint {
	return Fingerprint{maphash.Bytes(r.seeds[0], key), maphash.Bytes(r.seeds[1], key)}
}

func (r *Cache[T]) set(key Fingerprint) *recentSet[T] { return &r.sets[key[0]%uint64(len(r.sets))] }

// Get returns the item of the key, if the cache has it.
func (r *Cache[T]) Get(key Fingerprint) (item T, known bool) {
	set := r.set(key)
	for i := range set {
		if set[i].key == key {
			return set[i].item, true
		}
	}
	return item, false
}

// Put records the current item of the key.
func (r *Cache[T]) Put(key Fingerprint, item T) {
	set := r.set(key)
	at := 0
	for at < len(set)-1 && set[at].key != key {
		at++
	}
	if set[at].key != key {
		r.added++
	}
	copy(set[1:at+1], set[:at])
	set[0] = recentItem[T]{key, item}
	if r.added > len(r.sets) && len(r.sets) < r.maxSets {
		r.grow()
	}
}

// grow moves the items into four times as many buckets.
func (r *Cache[T]) grow() {
	old := r.sets
	r.sets = make([]recentSet[T], min(4*len(old), r.maxSets))
	r.added = 0
	for i := range old {
		for _, kept := range slices.Backward(old[i][:]) {
			if kept.key != (Fingerprint{}) {
				r.Put(kept.key, kept.item)
			}
		}
	}
}

// Clear empties the cache.
func (r *Cache[T]) Clear() { clear(r.sets) }
