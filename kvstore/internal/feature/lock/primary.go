package lock

import (
	"context"
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

// This file answers questions about a queue, on the node that keeps it.

// pollOldPrimary is how often the first waiter reads a lock whose primary reports no writes.
const pollOldPrimary = 100 * time.Millisecond

// serve answers a question. target.Replica is nil if the primary keeps no queues, and this node
// orders its own clients instead.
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

// term is the time in which one primary keeps the queues of a partition.
type term struct {
	// replica is nil if this node is not that primary.
	replica *engine.Replica
	epoch   uint64
	// opens is the time of the first turn.
	opens time.Time
}

// serveTurn answers a question that asks for a turn.
func (l *Locks) serveTurn(ctx context.Context, target *engine.Route, q question) (answer, error) {
	t := term{replica: target.Replica, epoch: target.Partition.Epoch}
	if t.replica != nil {
		t.epoch = t.replica.Serving()
		if t.epoch == 0 {
			return answer{}, engine.ErrNotServing
		}
		t.opens = l.openings.of(t.replica.ID(), t.epoch)
		repeated, err := l.remembers(replica.Of(t.replica), q.Waiter.ID)
		if err != nil || repeated {
			return answer{Repeated: repeated}, err
		}
	}
	if q.Action == actionTry {
		return l.tryTurn(ctx, t, string(q.Name))
	}
	return l.awaitTurn(ctx, t, q)
}

// tryTurn gives a turn if the lock is free and has no waiters.
func (l *Locks) tryTurn(ctx context.Context, t term, name string) (answer, error) {
	if err := sleep(ctx, time.Until(t.opens)); err != nil {
		return answer{}, err
	}
	remaining, err := l.remaining(ctx, name)
	if err != nil {
		return answer{}, err
	}
	return answer{Turn: remaining == 0 && l.queues.length(name) == 0}, nil
}

// awaitTurn gives the waiter a place, and waits until it has the turn or its time is up.
func (l *Locks) awaitTurn(ctx context.Context, t term, q question) (answer, error) {
	name := string(q.Name)
	p, err := l.queues.join(name, q.Waiter, t.epoch)
	if err != nil {
		return answer{}, err
	}
	busy := func() (time.Duration, error) {
		if err := sleep(ctx, time.Until(t.opens)); err != nil {
			return 0, err
		}
		remaining, err := l.remaining(ctx, name)
		if t.replica == nil {
			remaining = min(remaining, pollOldPrimary)
		}
		return remaining, err
	}
	turn, err := l.queues.await(ctx, name, p, q.Wait, busy)

	timedOut := err == nil && !turn
	if timedOut && t.replica != nil && !t.replica.Leased(t.epoch) {
		_, err = l.remaining(ctx, name) // it fails if this node is cut off, and the waiter goes elsewhere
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
	case stored.TTL == 0: // a client has set the key itself
		return api.MaxLockTTL * time.Millisecond, nil
	default:
		return time.Duration(stored.TTL) * time.Millisecond, nil
	}
}

// remembers reports whether a replica has committed the answer to a request. The zero ID has none.
func (l *Locks) remembers(r *replica.Replica, id api.RequestID) (bool, error) {
	if id.Client == "" {
		return false, nil
	}
	t := task.New()
	defer t.Close()
	item, err := r.Item(t, command.RememberedKey(id), command.Want{Latest: true})
	return item.Found && !item.Expired(l.core.Replicas.Clock().Now()), err
}
