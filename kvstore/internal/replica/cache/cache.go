// Package cache keeps the states of stored keys in memory, so that reads need not ask the storage.
//
// The cache may forget a key at any time, but otherwise returns the last state that it was given.
// Keeping that state current is the job of its user. The items are outside Go's heap, so they cost
// the garbage collector neither time nor room. The cache takes memory only as it fills.
package cache

import (
	"hash/maphash"
	"math"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/internal/memory"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

const (
	// shardBytes is the least size of a shard, unless the whole cache is smaller. An item may take
	// half of a shard.
	shardBytes = 4 << 20
	// maxItemBytes limits an item in larger shards too. A larger value would displace thousands of
	// keys, and lock its shard for milliseconds whenever it is copied.
	maxItemBytes = shardBytes / 2
	maxShards    = 64
)

// Owner names a set of keys, such as one copy of a partition.
type Owner uint64

// Item is the state of a key.
type Item struct {
	// Found is false for a key that is known to be absent.
	Found bool
	layout.Value
	// Unread is the size of the data if [Cache.Get] has left them out.
	Unread int
}

// Stats are the figures of a cache.
type Stats struct {
	// Hits and Misses count the calls of [Cache.Get].
	Hits, Misses uint64
	// Bytes is the memory of the items. It is at most Limit.
	Bytes, Limit int
}

// Cache holds items by their owner and key. Its methods may be called concurrently.
type Cache struct {
	seed   maphash.Seed
	owners atomic.Uint64
	shards []shard
	// cells is the memory of all shards.
	cells []cell
}

// New returns a cache that grows to a size in bytes. The caller closes it.
func New(bytes int) (*Cache, error) {
	shards := min(max(bytes/shardBytes, 1), maxShards)
	shardCells := min(max(bytes/shards/cellBytes, 1), maxCells)
	cells, err := memory.MakeOffHeap[cell](shards * shardCells)
	if err != nil {
		return nil, err
	}
	c := &Cache{seed: maphash.MakeSeed(), shards: make([]shard, shards), cells: cells}
	for i := range c.shards {
		c.shards[i].open(cells[i*shardCells:][:shardCells])
	}
	return c, nil
}

// Close frees the memory. The cache then stays empty. Close must be called only once.
func (c *Cache) Close() {
	for i := range c.shards {
		c.shards[i].open(nil)
	}
	memory.FreeOffHeap(c.cells)
}

// NewOwner returns an owner without items. The items of an owner that is no longer used are evicted
// like other unused items.
func (c *Cache) NewOwner() Owner { return Owner(c.owners.Add(1)) }

// These are the extremes for the argument maxData of [Cache.Get].
const (
	NoData  = -1
	AllData = math.MaxInt
)

// Get returns the item of a key, with a copy of its data in scratch, which may be nil. Get leaves out data of
// more than maxData bytes.
func (c *Cache) Get(owner Owner, key []byte, maxData int, scratch *message.Scratch) (Item, bool) {
	s, n := c.locate(owner, key)
	return s.get(n, maxData, scratch)
}

// Put caches an item that was just read, and evicts others if it needs their room.
func (c *Cache) Put(owner Owner, key []byte, item Item) {
	s, n := c.locate(owner, key)
	s.put(n, item, always)
}

// Offer is like [Cache.Update], but also adds a key if there is room for it. So a flood of writes
// cannot displace the keys that are read.
func (c *Cache) Offer(owner Owner, key []byte, item Item) {
	s, n := c.locate(owner, key)
	s.put(n, item, ifRoom)
}

// Update replaces the item of a key if the key is cached.
func (c *Cache) Update(owner Owner, key []byte, item Item) {
	s, n := c.locate(owner, key)
	s.put(n, item, never)
}

// Remove forgets a key.
func (c *Cache) Remove(owner Owner, key []byte) {
	s, n := c.locate(owner, key)
	s.forget(n)
}

// Stats returns the current figures.
func (c *Cache) Stats() Stats {
	var all Stats
	for i := range c.shards {
		s := c.shards[i].stats()
		all.Hits += s.Hits
		all.Misses += s.Misses
		all.Bytes += s.Bytes
		all.Limit += s.Limit
	}
	return all
}

// locate returns the shard of a key, and its name there.
func (c *Cache) locate(owner Owner, key []byte) (*shard, name) {
	const spread = 0x9e3779b97f4a7c15
	hash := maphash.Bytes(c.seed, key) ^ uint64(owner)*spread
	s := &c.shards[uint32(hash)%uint32(len(c.shards))]
	return s, name{hash: uint32(hash >> 32), owner: owner, key: key}
}
