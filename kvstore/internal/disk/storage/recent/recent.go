// Package recent has a cache that describes the items of recently written keys. A write
// needs to know which item it replaces, and looking that up in Badger takes longer
// than the write itself.
package recent

import "hash/maphash"

// Cache has a fixed size. It may forget a key, but never returns an outdated item. It is not
// safe for concurrent use.
type Cache[T any] struct {
	seeds [2]maphash.Seed
	sets  []recentSet[T]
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

// New returns a cache with this many buckets of four keys.
func New[T any](sets int) *Cache[T] {
	return &Cache[T]{
		seeds: [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()},
		sets:  make([]recentSet[T], sets),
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
	copy(set[1:at+1], set[:at])
	set[0] = recentItem[T]{key, item}
}

// Clear empties the cache.
func (r *Cache[T]) Clear() { clear(r.sets) }
