package storage

import (
	"math/bits"
	"slices"
	"sync"
)

const (
	// firstBuckets is the number of buckets with which a shard starts.
	firstBuckets = 16
	// bucketKeys is the room in a bucket.
	bucketKeys = 8
	// growthKeys is the average number of keys in a bucket at which the cache grows by a quarter.
	// About one key in a hundred has then found its bucket full.
	growthKeys = 4
)

// shard is a hash table with a part of the keys of a [recentCache]. The caller of its methods holds mu.
type shard[T any] struct {
	mu sync.Mutex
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

// find returns the bucket of a key, and its index there or -1. The bucket of a key never gets a
// lower number when the shard grows.
func (h *shard[T]) find(key Fingerprint) (*bucket[T], int) {
	number, _ := bits.Mul64(key[0], uint64(len(h.buckets)))
	b := &h.buckets[number]
	for i := range b {
		if b[i].key == key {
			return b, i
		}
	}
	return b, -1
}

func (h *shard[T]) get(key Fingerprint) (item T, known bool) {
	b, at := h.find(key)
	if at < 0 {
		return item, false
	}
	return b[at].item, true
}

func (h *shard[T]) put(key Fingerprint, item T) {
	h.insert(slot[T]{key, item})
	if h.keys > growthKeys*len(h.buckets) && len(h.buckets) < cap(h.buckets) {
		h.grow()
	}
}

// insert puts a key first in its bucket. A full bucket loses its last key.
func (h *shard[T]) insert(s slot[T]) {
	b, at := h.find(s.key)
	if at < 0 {
		at = bucketKeys - 1
	}
	if b[at].empty() {
		h.keys++
	}
	copy(b[1:at+1], b[:at])
	b[0] = s
}

func (h *shard[T]) remove(key Fingerprint) {
	b, at := h.find(key)
	if at < 0 {
		return
	}
	copy(b[at:], b[at+1:])
	b[bucketKeys-1] = slot[T]{}
	h.keys--
}

// grow spreads the keys over more buckets, in place. It begins with the last bucket, so each key
// moves into a bucket that is already done.
func (h *shard[T]) grow() {
	before := len(h.buckets)
	h.buckets = h.buckets[:min(before+before/4, cap(h.buckets))]
	h.keys = 0
	for number := before - 1; number >= 0; number-- {
		old := h.buckets[number]
		h.buckets[number] = bucket[T]{}
		for _, s := range slices.Backward(old[:]) {
			if !s.empty() {
				h.insert(s)
			}
		}
	}
}

func (h *shard[T]) clear() {
	clear(h.buckets)
	h.keys = 0
}
