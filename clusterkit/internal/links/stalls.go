package links

import (
	"context"
	"runtime"
	"sync/atomic"
	"time"
)

const (
	stallTick = 50 * time.Millisecond
	// minStall is the shortest stall that counts. One on each side makes a ping look lost.
	minStall = lostAfter / 2
	// stallMemory is how long a stall can still explain a late ping.
	stallMemory = 500 * time.Millisecond
)

// stalls notices when this process waits for a processor. Its pings are then late, although the
// network is fine.
type stalls struct {
	// ticked and stalled are the times of the last tick and of the last late one.
	ticked, stalled atomic.Pointer[time.Time]
}

// run watches the process until the context ends.
func (s *stalls) run(ctx context.Context) {
	for ctx.Err() == nil {
		runtime.Gosched() // a goroutine that has read from the network waits in the same queue
		now := time.Now()
		if s.overdue(now) {
			s.stalled.Store(&now)
		}
		s.ticked.Store(&now)
		awaitBeat(ctx, stallTick)
	}
}

func (s *stalls) overdue(now time.Time) bool {
	ticked := s.ticked.Load()
	return ticked != nil && now.Sub(*ticked) > stallTick+minStall
}

// recently reports whether the process stalls, or has just done so.
func (s *stalls) recently(now time.Time) bool {
	if s.overdue(now) {
		return true
	}
	stalled := s.stalled.Load()
	return stalled != nil && now.Sub(*stalled) < stallMemory
}
