package route

import (
	"hash/maphash"
	"sync"
	"time"
)

const (
	// maxCountedKeys is the most keys that a transaction may have for [hotKeys] to count them.
	maxCountedKeys = 16
	// A key is hot if hotUses transactions have followed each other within hotGap.
	hotUses = 3
	hotGap  = 250 * time.Millisecond
)

// hotKeys guesses which keys many transactions of this node use. It is safe for concurrent use.
type hotKeys struct {
	seed maphash.Seed

	mu sync.Mutex
	// slots is a small hash table of recent keys. If two keys have the same slot, the new one replaces the
	// old one, unless that is hot.
	slots [512]keyUses
}

type keyUses struct {
	hash uint64
	uses int
	last time.Time
}

// count records that a transaction uses a key, and reports whether the key is hot.
func (b *hotKeys) count(key []byte, now time.Time) bool {
	hash := maphash.Bytes(b.seed, key)
	b.mu.Lock()
	defer b.mu.Unlock()
	slot := &b.slots[hash%uint64(len(b.slots))]
	recent := now.Sub(slot.last) < hotGap
	switch {
	case recent && slot.hash == hash:
		slot.uses = min(slot.uses+1, hotUses)
		slot.last = now
		return slot.uses == hotUses
	case !recent || slot.uses < hotUses:
		*slot = keyUses{hash: hash, uses: 1, last: now}
	}
	return false
}
