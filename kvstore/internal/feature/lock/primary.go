package lock

import (
	"context"
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/internal/trace"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
)

// This file answers each [question] about a lock's waiters, on the node that keeps their queue.

// serve answers a [question] from this node's queues. This node is the lock's primary.
func (l *Locks) serve(ctx context.Context, target *engine.Route, q question) (answer, error) {
	switch q.Action {
	case actionLeave:
		l.queues.leave(string(q.Name), q.Waiter)
		return answer{}, nil
	case actionCount:
		return answer{Waiters: l.queues.length(string(q.Name))}, nil
	case actionJoin, actionTry:
		return l.serveTurn(ctx, target, q)
	default:
		return answer{}, api.Errorf(api.CodeBadRequest, "action: %.20q is unknown", q.Action)
	}
}

// term describes the primary of a lock's partition in its current epoch, at the moment when a [question]
// arrives.
type term struct {
	replica *engine.Replica
	epoch   uint64
	// opens is the time from which clients may take locks in this epoch: see [openings].
	opens time.Time
}

// serveTurn answers whether a client may try to take a lock now, for [actionJoin] and [actionTry]. If
// the partition remembers the client's request ID, it says so at once, and does not add the client to
// the queue.
func (l *Locks) serveTurn(ctx context.Context, target *engine.Route, q question) (answer, error) {
	t := term{replica: target.Replica, epoch: target.Replica.Serving()}
	if t.epoch == 0 {
		return answer{}, engine.ErrNotServing
	}
	t.opens = l.openings.of(t.replica.ID(), t.epoch)
	repeated, err := l.remembers(replica.Of(t.replica), q.Waiter.ID)
	if err != nil || repeated {
		return answer{Repeated: repeated}, err
	}
	if q.Action == actionTry {
		return l.tryTurn(ctx, t, string(q.Name))
	}
	return l.awaitTurn(ctx, t, q)
}

// awaitOpen waits until the term may grant locks. It returns an error if the context ends first.
func (t term) awaitOpen(ctx context.Context) error {
	left := time.Until(t.opens)
	if left <= 0 {
		return nil
	}
	defer trace.From(ctx).Since(trace.Failover, time.Now())
	return sleep.ForCause(ctx, left)
}

// tryTurn allows a client that does not wait to try to take a lock, if the lock is free and has no
// waiters.
func (l *Locks) tryTurn(ctx context.Context, t term, name string) (answer, error) {
	if err := t.awaitOpen(ctx); err != nil {
		return answer{}, err
	}
	remaining, err := l.remaining(ctx, name)
	if err != nil {
		return answer{}, err
	}
	return answer{Turn: remaining == 0 && l.queues.length(name) == 0}, nil
}

// awaitTurn adds a waiter to the lock's queue, or finds it there. It returns when the waiter is the
// first and the lock is free, or after q.Wait. The answer has the waiter's ticket in both cases.
func (l *Locks) awaitTurn(ctx context.Context, t term, q question) (answer, error) {
	name := string(q.Name)
	p, err := l.queues.join(name, q.Waiter, t.epoch)
	if err != nil {
		return answer{}, err
	}
	busy := func() (time.Duration, error) {
		if err := t.awaitOpen(ctx); err != nil {
			return 0, err
		}
		return l.remaining(ctx, name)
	}
	turn, err := l.queues.await(ctx, name, p, q.Wait, busy)

	timedOut := err == nil && !turn
	if timedOut && !t.replica.Leased(t.epoch) {
		// Without a lease, this node may be cut off and no longer the primary, so it would never see
		// the lock's release. Read the lock to find out. If the read fails, its error makes the
		// waiter's node look for the new primary.
		_, err = l.remaining(ctx, name)
	}
	return answer{Ticket: p.ticket, Turn: turn}, err
}

// remaining returns the time until a lock expires, or 0 if it is free.
func (l *Locks) remaining(ctx context.Context, name string) (time.Duration, error) {
	stored, err := l.read(ctx, name)
	switch {
	case errors.Is(err, api.ErrNotFound):
		return 0, nil
	case err != nil:
		return 0, err
	case stored.TTL == 0: // the key never expires, so a client has written it directly
		return api.MaxLockTTL * time.Millisecond, nil
	default:
		return time.Duration(stored.TTL) * time.Millisecond, nil
	}
}

// remembers reports whether the partition has a stored answer for a request ID, which means that a
// write with this ID was executed before. It returns false for the zero ID.
func (l *Locks) remembers(r *replica.Replica, id api.RequestID) (bool, error) {
	if id.Client == "" {
		return false, nil
	}
	t := task.New()
	defer t.Close()
	item, err := r.Item(t, command.IdempotencyKey(id), command.Want{Latest: true})
	return item.Found && !item.Expired(l.core.Replicas.Clock().Now()), err
}
