package storage

import (
	"bytes"
	"sync/atomic"
)

// boundedSpaces is the number of spaces that have a bound of their own. The higher ones share the last.
const boundedSpaces = 32

// keyBounds has the greatest key that was ever written to each space of a generation. A restore writes
// its keys in ascending order, so the bound shows without a lookup in Badger that each is new.
//
// Only a generation that was empty in this process has bounds. A nil *keyBounds knows nothing. The
// holder of the stripe's lock raises a bound before the commit, so that it holds for every view.
type keyBounds [boundedSpaces]atomic.Pointer[[]byte]

func (b *keyBounds) of(key []byte) *atomic.Pointer[[]byte] { return &b[min(key[0], boundedSpaces-1)] }

// excludes reports whether the key was certainly never written.
func (b *keyBounds) excludes(key []byte) bool {
	if b == nil || len(key) == 0 {
		return false
	}
	greatest := b.of(key).Load()
	return greatest == nil || bytes.Compare(key, *greatest) > 0
}

// admit records a write of the key, and reports whether it is certainly the first. It may keep the key.
func (b *keyBounds) admit(key []byte) (isNew bool) {
	if !b.excludes(key) {
		return false
	}
	b.of(key).Store(new(key))
	return true
}

// boundsFor returns the bounds of a partition, or nil. A partition without data gets new ones. The
// caller holds the lock of its stripe.
func (s *Store) boundsFor(partition uint32) *keyBounds {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, hasData := s.checkpoints[partition]; !hasData && s.bounds[partition] == nil {
		s.bounds[partition] = new(keyBounds)
	}
	return s.bounds[partition]
}
