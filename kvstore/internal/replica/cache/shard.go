package cache

import (
	"sync"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// indexBytes is about what an item takes in the index, which is in Go's heap.
const indexBytes = 32

// admission says when a key is added that is not cached yet.
type admission int

const (
	never admission = iota
	ifRoom
	always
)

// shard is a part of the cache with its own lock. It evicts by the clock algorithm: a hand passes
// over the cells, and spares each item once that was read since the hand last passed it.
//
// Invariant: size() <= limit(), so the pool has the cells for each item that fits.
type shard struct {
	mu   sync.Mutex
	pool pool
	// index has the first cell of each item, by the hash of its name. Of two items with the same
	// hash, only one is cached.
	index        map[uint32]uint32
	hand         uint32
	hits, misses uint64
}

// open empties the shard, and gives it its memory.
func (s *shard) open(cells []cell) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pool = pool{cells: cells}
	s.index = map[uint32]uint32{}
}

func (s *shard) size() int  { return s.pool.taken*cellBytes + len(s.index)*indexBytes }
func (s *shard) limit() int { return len(s.pool.cells) * cellBytes }

func (s *shard) stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	return Stats{Hits: s.hits, Misses: s.misses, Bytes: s.size(), Limit: s.limit()}
}

// find returns the first cell of an item, and its record.
func (s *shard) find(n name) (first uint32, r record, ok bool) {
	first, ok = s.index[n.hash]
	if !ok {
		return 0, record{}, false
	}
	r, ok = openRecord(s.pool.cursor(first), n)
	return first, r, ok
}

func (s *shard) get(n name, maxData int, scratch *message.Scratch) (Item, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	first, r, ok := s.find(n)
	if !ok {
		s.misses++
		return Item{}, false
	}
	s.hits++
	s.pool.cells[first].role = firstRead
	return r.item(maxData, scratch), true
}

func (s *shard) put(n name, item Item, admit admission) {
	var memory [cellData]byte
	header := appendHeader(memory[:0], n, item)
	cells := cellsFor(len(header) + len(n.key) + len(item.Data))
	size := cells*cellBytes + indexBytes

	s.mu.Lock()
	defer s.mu.Unlock()
	role := firstUnread
	if old, _, ok := s.find(n); ok {
		role = s.pool.cells[old].role
	} else if admit == never || admit == ifRoom && s.size()+size > s.limit() {
		return
	}
	if old, ok := s.index[n.hash]; ok {
		s.remove(old)
	}
	if size > min(s.limit()/2, maxItemBytes) {
		return
	}
	for s.size()+size > s.limit() {
		s.evict()
	}

	first := s.pool.take(cells)
	s.pool.cells[first].role = role
	s.index[n.hash] = first
	to := s.pool.cursor(first)
	to.write(header)
	to.write(n.key)
	to.write(item.Data)
}

func (s *shard) forget(n name) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if first, _, ok := s.find(n); ok {
		s.remove(first)
	}
}

// evict removes the next item that was not read since the hand last passed it.
func (s *shard) evict() {
	for {
		s.hand = (s.hand + 1) % s.pool.touched
		switch c := &s.pool.cells[s.hand]; c.role {
		case firstRead:
			c.role = firstUnread
		case firstUnread:
			s.remove(s.hand)
			return
		case other:
		}
	}
}

func (s *shard) remove(first uint32) {
	delete(s.index, hashOf(&s.pool.cells[first]))
	s.pool.release(first)
}
