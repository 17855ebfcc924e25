package migration

import (
	"context"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
)

const (
	// priorityLasts is how long after its last bytes a copy still has priority.
	priorityLasts = 250 * time.Millisecond
	// maxYield is how long a copy yields before it takes one part anyway. Its other end would
	// otherwise report it as stalled. The margin is for the wait in the limiter.
	maxYield = silentAfter - 500*time.Millisecond
)

// Priority divides the rate of one limiter. Copies with priority take what they can use, and the others
// get the rest. The zero value is ready for use.
type Priority struct {
	// until is when the other copies stop yielding. It is nil before the first bytes with priority.
	until atomic.Pointer[time.Time]
}

// Take is like the function [Take]. Without priority, it first yields to the copies that have it.
func (p *Priority) Take(ctx context.Context, l *rate.Limiter, n int, hasPriority bool) error {
	if hasPriority {
		p.until.Store(new(time.Now().Add(Debt(l) + priorityLasts)))
	} else {
		p.yield(ctx, l)
	}
	return Take(ctx, l, n)
}

// yield waits until the limiter has saved half of its burst, which shows that some of the rate is unused.
func (p *Priority) yield(ctx context.Context, l *rate.Limiter) {
	deadline := time.Now().Add(maxYield)
	for p.isClaimed() && time.Now().Before(deadline) {
		limit := l.Limit()
		missing := float64(l.Burst())/2 - l.Tokens()
		if missing <= 0 || limit == rate.Inf {
			return
		}
		refill := time.Duration(missing / float64(limit) * float64(time.Second))
		refill = max(refill, time.Millisecond)
		select {
		case <-ctx.Done():
			return
		case <-time.After(min(refill, priorityLasts, time.Until(deadline))):
		}
	}
}

func (p *Priority) isClaimed() bool {
	until := p.until.Load()
	return until != nil && time.Now().Before(*until)
}
