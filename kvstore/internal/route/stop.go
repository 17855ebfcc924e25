package route

import (
	"context"
	"time"
)

// largePollInterval is how often a node that stops checks for large requests.
const largePollInterval = 20 * time.Millisecond

// WithStopTimeout returns a context for one phase of an orderly stop. A large request may need longer than such a
// phase usually gets, and interrupting it would leave its outcome unknown. So the context ends when this node has
// had no large request for the timeout, and at the latest after limit.
func (rt *Router) WithStopTimeout(timeout, limit time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		defer cancel()
		rt.awaitIdle(ctx, timeout)
	}()
	return ctx, func() {
		cancel()
		<-ended
	}
}

// awaitIdle returns when, for a period, no large request has held a slot and no request has waited for the keys of
// one. It also returns when the context ends.
func (rt *Router) awaitIdle(ctx context.Context, period time.Duration) {
	ticker := time.NewTicker(largePollInterval)
	defer ticker.Stop()
	busyAt := time.Now()
	for time.Since(busyAt) < period {
		delays := rt.largeDelays.Load()
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		if len(rt.admission.Executing)+len(rt.admission.Forwarding) > 0 || rt.largeDelays.Load() != delays {
			busyAt = time.Now()
		}
	}
}
