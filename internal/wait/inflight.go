package wait

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"
)

// This file tracks the running requests of an application, so that a node can let them finish
// before it stops.

// Of the time that a stop has, a drain leaves a tenth for the remaining steps, but at most maxReserve.
const (
	reserveDivisor = 10
	maxReserve     = 250 * time.Millisecond
)

// Requests has the requests whose handlers run. The zero value is ready for use.
type Requests struct {
	mu      sync.Mutex
	running map[*request]struct{}
}

type request struct {
	cancel   context.CancelFunc
	returned chan struct{}
}

// Serve calls the handler with a context that [Requests.Drain] can cancel. Like [http.Server.Shutdown],
// it ignores a connection that changes its protocol, because that has no end.
func (q *Requests) Serve(w http.ResponseWriter, r *http.Request, handler http.HandlerFunc) {
	if r.Header.Get("Upgrade") != "" && r.Header.Get("Upgrade") != "h2c" {
		handler(w, r)
		return
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	entry := &request{cancel: cancel, returned: make(chan struct{})}
	q.add(entry)
	defer q.remove(entry)
	handler(w, r.WithContext(ctx))
}

func (q *Requests) add(entry *request) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.running == nil {
		q.running = map[*request]struct{}{}
	}
	q.running[entry] = struct{}{}
}

func (q *Requests) remove(entry *request) {
	q.mu.Lock()
	defer q.mu.Unlock()
	delete(q.running, entry)
	close(entry.returned)
}

func (q *Requests) snapshot() []*request {
	q.mu.Lock()
	defer q.mu.Unlock()
	return slices.Collect(maps.Keys(q.running))
}

// Drain waits for the requests that run now, until shortly before the context ends. It then cancels
// those that are left, and returns an error that wraps the context's.
func (q *Requests) Drain(ctx context.Context) error {
	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline.Add(-min(maxReserve, time.Until(deadline)/reserveDivisor)))
		defer cancel()
	}
	left := await(ctx, q.snapshot())
	if len(left) == 0 {
		return nil
	}
	for _, entry := range left {
		entry.cancel()
	}
	return fmt.Errorf("the stop has canceled the running requests (%d): %w", len(left), ctx.Err())
}

// Wait waits for the handlers that run now, until the context ends.
func (q *Requests) Wait(ctx context.Context) error {
	if len(await(ctx, q.snapshot())) > 0 {
		return fmt.Errorf("the handler of a request has not returned: %w", ctx.Err())
	}
	return nil
}

// await returns the requests whose handlers have not returned when the context ends.
func await(ctx context.Context, requests []*request) []*request {
	for _, entry := range requests {
		select {
		case <-entry.returned:
		case <-ctx.Done():
		}
	}
	return slices.DeleteFunc(requests, func(entry *request) bool {
		select {
		case <-entry.returned:
			return true
		default:
			return false
		}
	})
}
