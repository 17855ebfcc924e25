package links

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

const (
	stallTick = 50 * time.Millisecond
	// stallMemory is how long a stall can still explain a late ping.
	stallMemory = 500 * time.Millisecond
)

// stalls measures how long this process waits for a processor. Its pings are late by that much,
// although the network is fine.
type stalls struct {
	mu sync.Mutex
	// due is the time of the next tick, or zero before the first.
	due time.Time
	// late has the delays of the last ticks, as a ring. ticks counts them.
	late  [stallMemory / stallTick]time.Duration
	ticks uint
}

// run watches the process until the context ends, and passes the delay of each tick to record.
func (s *stalls) run(ctx context.Context, record func(late time.Duration)) {
	for ctx.Err() == nil {
		due := s.tick(time.Now())
		_ = sleep.For(ctx, time.Until(due))
		runtime.Gosched() // a goroutine that has read from the network waits in the same queue
		record(max(0, time.Since(due)))
	}
}

// tick records how late it is, and returns the time of the next one.
func (s *stalls) tick(now time.Time) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.late[s.ticks%uint(len(s.late))] = s.overdue(now)
	s.ticks++
	s.due = now.Add(untilBeat(now, stallTick))
	return s.due
}

// overdue returns the delay of the next tick so far. The caller holds the lock.
func (s *stalls) overdue(now time.Time) time.Duration {
	if s.due.IsZero() {
		return 0
	}
	return max(0, now.Sub(s.due))
}

// longest returns the longest recent stall, which may still last.
func (s *stalls) longest(now time.Time) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return max(s.overdue(now), slices.Max(s.late[:]))
}
