package admission

import (
	"context"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// ErrNoRoom is the error for a request that has given up waiting for the pool or for a [Semaphore].
var ErrNoRoom = api.Errorf(api.CodeUnavailable,
	"the request is large, and has waited too long for other large requests of this node, so it was not executed: retry")

// MaxWait returns how long a request with a deadline may wait for admission. It leaves time to run, because a
// write that begins shortly before its deadline would have an unknown outcome.
func MaxWait(deadline time.Time) time.Duration { return time.Until(deadline) * 3 / 4 }

// Semaphore has one element for each slot that is in use. Requests get slots in the order of their arrival.
type Semaphore chan struct{}

// Acquire blocks until the caller has a slot. It returns [ErrNoRoom] if the context or the timeout ends first.
func (s Semaphore) Acquire(ctx context.Context, timeout time.Duration) error {
	if ctx.Err() == nil && s.tryAcquire() { // usually a slot is free, and no timer is needed
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	select {
	case s <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ErrNoRoom
	}
}

func (s Semaphore) tryAcquire() bool {
	select {
	case s <- struct{}{}:
		return true
	default:
		return false
	}
}

// Release frees a slot that the caller has.
func (s Semaphore) Release() { <-s }

// Semaphores has a [Semaphore] for each key, such as a partition or a node. It never drops one, so the keys
// must be few. It is safe for concurrent use.
type Semaphores[K comparable] struct {
	// Slots is the number of slots for each key. It must be set before the first use.
	Slots int

	mu    sync.Mutex
	byKey map[K]Semaphore
}

// Of returns the semaphore of a key.
func (s *Semaphores[K]) Of(key K) Semaphore {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byKey == nil {
		s.byKey = map[K]Semaphore{}
	}
	if s.byKey[key] == nil {
		s.byKey[key] = make(Semaphore, s.Slots)
	}
	return s.byKey[key]
}
