package migration

import (
	"context"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
)

const (
	// yieldFactor makes a copy that yields wait this many times as long as its bytes take. It still
	// makes progress, so its other end does not give it up.
	yieldFactor = 16
	// yieldFor is how long the other copies yield after bytes with priority. So a copy that has
	// priority but is stuck holds up no other.
	yieldFor = 250 * time.Millisecond
)

// Priority gives most of one limiter's rate to the copies that cannot wait. The zero value is ready for use.
type Priority struct {
	// until is when the other copies stop yielding. It is nil before the first bytes with priority.
	until atomic.Pointer[time.Time]
}

// Take is like the function [Take]. Without priority, it also waits for the copies that have it.
func (p *Priority) Take(ctx context.Context, l *rate.Limiter, n int, hasPriority bool) error {
	if err := Take(ctx, l, n); err != nil || l.Limit() == rate.Inf {
		return err
	}
	if hasPriority {
		p.until.Store(new(time.Now().Add(yieldFor)))
		return nil
	}
	if until := p.until.Load(); until == nil || time.Now().After(*until) {
		return nil
	}
	seconds := yieldFactor * float64(n) / float64(l.Limit())
	select {
	case <-ctx.Done():
	case <-time.After(time.Duration(seconds * float64(time.Second))):
	}
	return ctx.Err()
}
