package target

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// reachWithin is the time limit for connecting to the nodes of a store.
const reachWithin = 3 * time.Second

// reach returns nil if one of the endpoints accepts a connection. Otherwise it
// returns ErrUnreachable with the reasons.
func reach(ctx context.Context, o Options) error {
	ctx, cancel := context.WithTimeoutCause(ctx, reachWithin, fmt.Errorf("no answer in %v", reachWithin))
	defer cancel()
	var (
		reached atomic.Bool
		dialing sync.WaitGroup
	)
	errs := make([]error, len(o.Endpoints))
	for i, addr := range o.Endpoints {
		dialing.Go(func() {
			conn, err := o.dial(ctx, "tcp", addr)
			switch {
			case err == nil:
				_ = conn.Close()
				reached.Store(true)
				cancel() // one is enough
			case ctx.Err() != nil:
				errs[i] = fmt.Errorf("%s: %w", addr, context.Cause(ctx))
			default:
				errs[i] = err
			}
		})
	}
	dialing.Wait()
	if reached.Load() {
		return nil
	}
	return fmt.Errorf("%w: %w", ErrUnreachable, errors.Join(errs...))
}
