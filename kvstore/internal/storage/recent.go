package storage

import (
	"hash/maphash"
	"unsafe"

	"github.com/skshohagmiah/clusterkit/internal/memory"
)

// This file has a cache that describes the items of recently written keys. A write
// needs to know which item it replaces, and looking that up in Badger takes longer
// than the write itself.

// maxShards is enough that concurrent writers seldom want the same lock.
const maxShards = 32

// recentCache grows with its keys, up to a fixed size. It may forget a key, but never returns an
// outdated item. T must contain no pointers, because the items are outside Go's heap. Its methods may
// be called concurrently.
type recentCache[T any] struct {
	seeds [2]maphash.Seed
	// memory has the buckets of all shards.
	memory []bucket[T]
	shards []shard[T]
}

// Fingerprint identifies a key in Badger. Two keys have the same fingerprint with a
// probability of 2^-128. Clients cannot provoke a collision, because the seeds are
// random.
type Fingerprint [2]uint64

// newRecentCache returns a cache that grows to a size in bytes, or to one bucket if that is more. The caller
// closes it.
func newRecentCache[T any](bytes int) (*recentCache[T], error) {
	buckets := max(1, bytes/int(unsafe.Sizeof(bucket[T]{})))
	memory, err := memory.MakeOffHeap[bucket[T]](buckets)
	if err != nil {
		return nil, err
	}
	shards := make([]shard[T], min(buckets, maxShards))
	each := buckets / len(shards)
	for i := range shards {
		start := i * each
		shards[i].buckets = memory[start : start+min(each, firstBuckets) : start+each]
	}
	return &recentCache[T]{seeds: [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}, memory: memory, shards: shards}, nil
}

// Close frees the memory. No other call may follow.
func (c *recentCache[T]) Close() {
	memory.FreeOffHeap(c.memory)
	c.memory = nil
	c.shards = nil
}

// Fingerprint returns the name of a key in this cache.
func (c *recentCache[T]) Fingerprint(key []byte) Fingerprint {
	return Fingerprint{maphash.Bytes(c.seeds[0], key), maphash.Bytes(c.seeds[1], key)}
}

// lock returns the locked shard of a key.
func (c *recentCache[T]) lock(key Fingerprint) *shard[T] {
	h := &c.shards[uint32(key[1])%uint32(len(c.shards))]
	h.mu.Lock()
	return h
}

// Get returns the item of the key, if the cache has it.
func (c *recentCache[T]) Get(key Fingerprint) (item T, known bool) {
	h := c.lock(key)
	defer h.mu.Unlock()
	return h.get(key)
}

// Put records the current item of the key.
func (c *recentCache[T]) Put(key Fingerprint, item T) {
	h := c.lock(key)
	defer h.mu.Unlock()
	h.put(key, item)
}

// Remove forgets the key.
func (c *recentCache[T]) Remove(key Fingerprint) {
	h := c.lock(key)
	defer h.mu.Unlock()
	h.remove(key)
}

// Clear forgets all keys that were put before the call.
func (c *recentCache[T]) Clear() {
	for i := range c.shards {
		h := &c.shards[i]
		h.mu.Lock()
		h.clear()
		h.mu.Unlock()
	}
}
