package admission

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"
)

const (
	// windowBytes is the total weight of the heavy requests in flight, in bytes.
	windowBytes = 8 << 20
	// Heavy is the weight from which a request needs a slot.
	Heavy = 32 << 10
	// slotTime is how long a slot lasts at most, so that a stalled partition cannot block the others.
	slotTime = 2 * time.Second
)

// Window limits the heavy requests in flight: long values, batches and pipelines. Further ones wait in the
// order of their arrival. It is safe for concurrent use.
//
// For example, a thousand clients each send a SET of 500 kB. If all entered the log at once, the later ones
// would time out with an unknown outcome, and their clients would add retries to the backlog.
type Window struct{ slots *semaphore.Weighted }

// NewWindow returns an empty window.
func NewWindow() *Window { return &Window{slots: semaphore.NewWeighted(windowBytes)} }

// Enter waits for a slot. It returns nil if the request is not heavy, or if the context or the timeout
// ends first. The request then proceeds without one.
func (w *Window) Enter(ctx context.Context, weight int, timeout time.Duration) *Slot {
	if weight < Heavy {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	size := int64(min(weight, windowBytes))
	if w.slots.Acquire(ctx, size) != nil {
		return nil
	}
	return w.newSlot(size)
}

// TryEnter returns a slot if that needs no wait, and otherwise nil.
func (w *Window) TryEnter(weight int) *Slot {
	size := int64(min(weight, windowBytes))
	if !w.slots.TryAcquire(size) {
		return nil
	}
	return w.newSlot(size)
}

// Slot is one request's part of a window.
type Slot struct {
	release func()
	expiry  *time.Timer
}

func (w *Window) newSlot(size int64) *Slot {
	release := sync.OnceFunc(func() { w.slots.Release(size) })
	return &Slot{release: release, expiry: time.AfterFunc(slotTime, release)}
}

// Leave frees the slot. It does nothing if the slot is nil or already free.
func (s *Slot) Leave() {
	if s != nil {
		s.expiry.Stop()
		s.release()
	}
}
