// Package recent has a cache that describes the items of recently written keys. A write
// needs to know which item it replaces, and looking that up in Badger takes longer
// than the write itself.
package recent

import (
	"hash/maphash"
	"math/bits"
	"slices"
	"unsafe"

	"github.com/skshohagmiah/clusterkit/internal/base/offheap"
)

const (
	// firstBuckets is the number of buckets with which a cache starts.
	firstBuckets = 256
	// bucketKeys is the room in a bucket.
	bucketKeys = 8
	// growthKeys is the average number of keys in a bucket at which the cache grows by a quarter.
	// About one key in a hundred has then found its bucket full.
	growthKeys = 4
)

// Cache grows with its keys, up to a fixed size. It may forget a key, but never returns an
// outdated item. T must contain no pointers, because the items are outside Go's heap. A Cache is
// not safe for concurrent use.
type Cache[T any] struct {
	seeds [2]maphash.Seed
	// buckets grows within its capacity.
	buckets []bucket[T]
	keys    int
}

// bucket has the most recently written key first, and its empty slots last.
type bucket[T any] [bucketKeys]slot[T]

type slot[T any] struct {
	key  Fingerprint
	item T
}

func (s *slot[T]) empty() bool { return s.key == Fingerprint{} }

// Fingerprint identifies a key in Badger. Two keys have the same fingerprint with a
// probability of 2^-128. Clients cannot provoke a collision, because the seeds are
// random.
type Fingerprint [2]uint64

// New returns a cache that grows to a size in bytes, or to one bucket if that is more. The caller
// closes it.
func New[T any](bytes int) (*Cache[T], error) {
	most := max(1, bytes/int(unsafe.Sizeof(bucket[T]{})))
	buckets, err := offheap.Make[bucket[T]](most)
	if err != nil {
		return nil, err
	}
	return &Cache[T]{
		seeds:   [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()},
		buckets: buckets[:min(most, firstBuckets)],
	}, nil
}

// Close frees the memory. No other call may follow.
func (c *Cache[T]) Close() {
	offheap.Free(c.buckets)
	c.buckets = nil
}

// Fingerprint returns the name of a key in this cache.
func (c *Cache[T]) Fingerprint(key []byte) Fingerprint {
	return Fingerprint{maphash.Bytes(c.seeds[0], key), maphash.Bytes(c.seeds[1], key)}
}

// find returns the bucket of a key, and its index there or -1. The bucket of a key never gets a
// lower number when the cache grows.
func (c *Cache[T]) find(key Fingerprint) (*bucket[T], int) {
	number, _ := bits.Mul64(key[0], uint64(len(c.buckets)))
	b := &c.buckets[number]
	for i := range b {
		if b[i].key == key {
			return b, i
		}
	}
	return b, -1
}

// Get returns the item of the key, if the cache has it.
func (c *Cache[T]) Get(key Fingerprint) (item T, known bool) {
	b, at := c.find(key)
	if at < 0 {
		return item, false
	}
	return b[at].item, true
}

// Put records the current item of the key.
func (c *Cache[T]) Put(key Fingerprint, item T) {
	c.insert(slot[T]{key, item})
	if c.keys > growthKeys*len(c.buckets) && len(c.buckets) < cap(c.buckets) {
		c.grow()
	}
}

// insert puts a key first in its bucket. A full bucket loses its last key.
func (c *Cache[T]) insert(s slot[T]) {
	b, at := c.find(s.key)
	if at < 0 {
		at = bucketKeys - 1
	}
	if b[at].empty() {
		c.keys++
	}
	copy(b[1:at+1], b[:at])
	b[0] = s
}

// Remove forgets the key.
func (c *Cache[T]) Remove(key Fingerprint) {
	b, at := c.find(key)
	if at < 0 {
		return
	}
	copy(b[at:], b[at+1:])
	b[bucketKeys-1] = slot[T]{}
	c.keys--
}

// grow spreads the keys over more buckets, in place. It begins with the last bucket, so each key
// moves into a bucket that is already done.
func (c *Cache[T]) grow() {
	before := len(c.buckets)
	c.buckets = c.buckets[:min(before+before/4, cap(c.buckets))]
	c.keys = 0
	for number := before - 1; number >= 0; number-- {
		old := c.buckets[number]
		c.buckets[number] = bucket[T]{}
		for _, s := range slices.Backward(old[:]) {
			if !s.empty() {
				c.insert(s)
			}
		}
	}
}

// Clear empties the cache.
func (c *Cache[T]) Clear() {
	clear(c.buckets)
	c.keys = 0
}
