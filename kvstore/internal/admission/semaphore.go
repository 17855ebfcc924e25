package admission

import (
	"context"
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
