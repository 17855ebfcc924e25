package replica

import (
	"bytes"
	"hash/maphash"
	"sync"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
)

// cache holds states of keys that were read from the storage, for all replicas
// of a node. If a key is missing in the overlay, its cached state is the last
// committed one. The overlay ensures that: it updates the cache before it
// removes a newer state.
type cache struct {
	seed   maphash.Seed
	owners atomic.Uint64
	shards [cacheShards]cacheShard
}

const (
	cacheShards = 16
	// cachedOverhead is the estimated memory of an item beyond its key and
	// data.
	cachedOverhead = 192
)

// cacheShard evicts by the clock algorithm: an item that was used since the
// hand last passed it is spared once.
type cacheShard struct {
	mu    sync.Mutex
	items map[uint64]*cachedItem // by hash; on a collision the old item is evicted
	ring  []*cachedItem
	hand  int
	// size is the memory of all items. It is at most limit.
	size, limit int
}

type cachedItem struct {
	owner, hash uint64
	key         string
	item        command.Item
	place       int // index in the ring
	asked       bool
}

func (c *cachedItem) size() int { return len(c.key) + len(c.item.Data) + cachedOverhead }

func newCache(bytes int) *cache {
	c := &cache{seed: maphash.MakeSeed()}
	for i := range c.shards {
		c.shards[i] = cacheShard{items: map[uint64]*cachedItem{}, limit: bytes / cacheShards}
	}
	return c
}

// owner returns a new owner ID, under which nothing is cached. Items of an
// owner that is no longer used are evicted like other unused items.
func (c *cache) owner() uint64 { return c.owners.Add(1) }

// place returns the shard of a key and its hash in that shard. hash is the hash
// of the key alone.
func (c *cache) place(owner, hash uint64) (*cacheShard, uint64) {
	hash ^= owner * 0x9e3779b97f4a7c15
	return &c.shards[hash%cacheShards], hash
}

// get returns the cached state of a key.
func (c *cache) get(owner uint64, key []byte) (command.Item, bool) {
	s, h := c.place(owner, maphash.Bytes(c.seed, key))
	s.mu.Lock()
	defer s.mu.Unlock()
	kept := s.items[h]
	if kept == nil || kept.owner != owner || kept.key != string(key) {
		return command.Item{}, false
	}
	kept.asked = true
	return kept.item, true
}

// put caches the state of a key.
func (c *cache) put(owner uint64, key []byte, item command.Item) {
	s, h := c.place(owner, maphash.Bytes(c.seed, key))
	next := &cachedItem{owner: owner, hash: h, key: string(key), item: item}
	s.mu.Lock()
	defer s.mu.Unlock()
	if before := s.items[h]; before != nil {
		s.remove(before)
	}
	if next.size() > s.limit {
		return
	}
	for s.size+next.size() > s.limit {
		s.evict()
	}
	next.place = len(s.ring)
	s.ring = append(s.ring, next)
	s.items[h] = next
	s.size += next.size()
}

// update replaces the state of a key if the key is cached. A key that was never
// read is not added. update copies the data, because they may be a small part
// of a log entry that would otherwise stay in memory as a whole.
func (c *cache) update(owner uint64, key string, item command.Item) {
	s, h := c.place(owner, maphash.String(c.seed, key))
	s.mu.Lock()
	defer s.mu.Unlock()
	kept := s.items[h]
	if kept == nil || kept.owner != owner || kept.key != key {
		return
	}
	s.size -= kept.size()
	kept.item = item
	s.size += kept.size()
	if kept.size() > s.limit {
		s.remove(kept)
		return
	}
	kept.item.Data = bytes.Clone(item.Data)
	for s.size > s.limit {
		s.evict()
	}
}

// evict removes the next item that was not used since the hand last passed it.
func (s *cacheShard) evict() {
	for {
		if s.hand >= len(s.ring) {
			s.hand = 0
		}
		kept := s.ring[s.hand]
		if !kept.asked {
			s.remove(kept)
			return
		}
		kept.asked = false
		s.hand++
	}
}

func (s *cacheShard) remove(kept *cachedItem) {
	last := s.ring[len(s.ring)-1]
	s.ring[kept.place], last.place = last, kept.place
	s.ring[len(s.ring)-1] = nil
	s.ring = s.ring[:len(s.ring)-1]
	delete(s.items, kept.hash)
	s.size -= kept.size()
}
