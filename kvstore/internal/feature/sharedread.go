package feature

import (
	"context"
	"sync"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// SharedRead lets concurrent requests share an expensive read, such as one that asks other nodes. One read
// runs at a time, and the requests that arrive meanwhile share the next one. So each result comes from a read
// that began after its request, and is never stale. The zero value is ready to use.
type SharedRead[T any] struct {
	mu sync.Mutex
	// running is the read in progress, and next the one that follows it. Either may be nil.
	running, next *round[T]
}

type round[T any] struct {
	// done is closed after the other fields are set.
	done   chan struct{}
	result T
	err    error
	// completed is set unless the read has panicked, or its request has given up.
	completed bool
}

// Get calls read, or returns the result of another caller's equivalent read. Callers must not change it.
func (s *SharedRead[T]) Get(ctx context.Context, read func() (T, error)) (result T, err error) {
	for ctx.Err() == nil {
		r, previous, leads := s.join()
		if leads {
			return s.lead(ctx, r, previous, read)
		}
		if r.wait(ctx) && r.completed {
			return r.result, r.err
		}
	}
	return result, api.Errorf(api.CodeUnavailable, "the read did not end in time")
}

// join returns the next round. The first caller leads it, once the previous round, if any, is done.
func (s *SharedRead[T]) join() (r, previous *round[T], leads bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	leads = s.next == nil
	if leads {
		s.next = &round[T]{done: make(chan struct{})}
	}
	return s.next, s.running, leads
}

func (s *SharedRead[T]) lead(ctx context.Context, r, previous *round[T], read func() (T, error)) (T, error) {
	defer close(r.done)
	if previous != nil {
		previous.wait(ctx) // if the context ends, the read fails at once
	}
	s.mu.Lock()
	s.running = r
	s.next = nil
	s.mu.Unlock()
	r.result, r.err = read()
	r.completed = ctx.Err() == nil
	return r.result, r.err
}

// wait reports whether the round is done before the context ends.
func (r *round[T]) wait(ctx context.Context) bool {
	select {
	case <-r.done:
		return true
	case <-ctx.Done():
		return false
	}
}
