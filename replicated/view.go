package replicated

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/engine"
)

// View calls f with the state of the key's partition. The state contains every update
// that was acknowledged before the call, and none that could still be lost. f may run
// concurrently with other functions of View. It must not change the state, keep a part of it
// that later updates change, or call a method of the Store. Updates wait until f returns. View
// returns the error of f.
//
// View works only on the primary of the key. On other nodes, the error is
// [ErrUnavailable]. Use [Store.AtPrimary] to send HTTP requests to the primary.
func (s *Store[S]) View(ctx context.Context, key string, f func(state S) error) error {
	if err := (entry{key: key}).check(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, updateTimeout)
	defer cancel()
	route, err := s.route(ctx, key)
	if err != nil {
		return err
	}
	for route.Next() {
		if route.Replica == nil {
			return fmt.Errorf("%w: %s is the primary of this key: use AtPrimary, so that requests are answered there", ErrUnavailable, route.Primary.ID)
		}
		m, _ := route.Replica.State().(*machine[S]) // it comes from Attach
		if err = m.view(ctx, f); !route.Again(err) {
			return err
		}
	}
	return unavailable(&route, err)
}

// view calls f when the state has everything that is committed now, and nothing else. The lease
// shows that no other node has committed anything later. It runs outside of the queue.
func (m *machine[S]) view(ctx context.Context, f func(S) error) error {
	epoch := m.replica.Serving()
	if epoch == 0 {
		return engine.ErrNotServing
	}
	if !m.replica.Leased(epoch) {
		if err := m.replica.Confirm(ctx, epoch); errors.Is(err, engine.ErrUnconfirmed) {
			return fmt.Errorf("%w: %w", ErrUnavailable, err)
		} else if err != nil {
			return err
		}
	}
	m.replica.Lock()
	committed := m.replica.Committed()
	m.replica.Unlock()
	m.mu.RLock()
	if len(m.ahead) > 0 || m.done.LSN < committed || m.settled != epoch {
		m.mu.RUnlock()
		if err := m.awaitTurn(ctx); err != nil {
			return fmt.Errorf("%w: earlier commands are still being executed: %w", ErrUnavailable, err)
		}
	}
	defer m.mu.RUnlock()
	if err := m.unready(epoch); err != nil {
		return err
	}
	return f(m.state.app)
}

// awaitTurn returns with the read lock, at a moment when all of the state is committed. It
// runs outside of the queue.
func (m *machine[S]) awaitTurn(ctx context.Context) error {
	j := newJob(m.mu.RLock)
	m.queue.add(func() {
		if m.readers = append(m.readers, j); len(m.ahead) == 0 {
			m.change(func() {})
		}
	})
	return j.wait(ctx, m.all.ctx)
}

// admitReaders reports whether no reader is left waiting.
func (m *machine[S]) admitReaders() bool {
	if len(m.ahead) == 0 {
		for _, j := range m.readers {
			j.run()
		}
	}
	m.readers = slices.DeleteFunc(m.readers, (*job).over)
	return len(m.readers) == 0
}

// rewindForReaders lets views continue while nothing can be committed. The caller holds the lock.
func (m *machine[S]) rewindForReaders() {
	switch {
	case len(m.readers) == 0:
		m.stalledAt = 0
	case m.stalledAt == m.done.LSN && len(m.ahead) > 0:
		m.tryRewind()
	default:
		m.stalledAt = m.done.LSN
	}
}
