package lock

import (
	"context"
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

// This file answers questions about a queue, on the node that keeps it.

const (
	// regroupTime is how long a new primary gives no turns, so that the waiters of its predecessor
	// can present their tickets first.
	regroupTime = 500 * time.Millisecond
	// pollOldPrimary is how often the first waiter reads a lock whose primary reports no writes.
	pollOldPrimary = 100 * time.Millisecond
)

const (
	// actionJoin takes or keeps a place, and waits for the turn.
	actionJoin action = "join"
	// actionTry asks for a turn without a place. It gets one only if the queue is empty.
	actionTry   action = "try"
	actionLeave action = "leave"
	actionCount action = "count"
)

// serve answers a question. route.Replica is nil if the primary keeps no queues, and this node
// orders its own clients instead.
func (l *Locks) serve(ctx context.Context, route *engine.Route, q question) (a answer, err error) {
	name, epoch, opens := string(q.Name), route.Partition.Epoch, time.Time{}
	switch q.Action {
	case actionLeave:
		l.queues.leave(name, q.Waiter)
		return a, nil
	case actionCount:
		return answer{Waiters: l.queues.length(name)}, nil
	case actionJoin, actionTry:
	default:
		return a, api.Errorf(api.CodeBadRequest, "action: %.20q is unknown", q.Action)
	}
	if r := route.Replica; r != nil {
		if epoch = r.Serving(); epoch == 0 {
			return a, engine.ErrNotServing
		}
		opens = l.openings.of(r.ID(), epoch)
		if a.Repeated, err = l.remembers(replica.Of(r), q.Waiter.ID); err != nil || a.Repeated {
			return a, err
		}
	}
	if q.Action == actionTry {
		err = sleep(ctx, time.Until(opens))
		return answer{Turn: l.queues.length(name) == 0}, err
	}
	p, err := l.queues.join(name, q.Waiter, epoch)
	if err != nil {
		return a, err
	}
	a.Ticket = p.ticket
	a.Turn, err = l.queues.await(ctx, name, p, q.Wait, func() (time.Duration, error) {
		if err := sleep(ctx, time.Until(opens)); err != nil {
			return 0, err
		}
		remaining, err := l.remaining(ctx, name)
		if route.Replica == nil {
			remaining = min(remaining, pollOldPrimary)
		}
		return remaining, err
	})
	if r := route.Replica; err == nil && !a.Turn && r != nil && !r.Leased(epoch) {
		_, err = l.remaining(ctx, name) // it fails if this node is cut off, and the waiter goes elsewhere
	}
	return a, err
}

// remaining returns the time until a lock expires, or 0 if it is free.
func (l *Locks) remaining(ctx context.Context, name string) (time.Duration, error) {
	v, err := l.core.Router.Get(ctx, route.Client{}, key(name))
	switch {
	case errors.Is(err, api.ErrNotFound):
		return 0, nil
	case err == nil && v.TTL == 0: // a client has set the key itself
		v.TTL = api.MaxLockTTL
	}
	return time.Duration(v.TTL) * time.Millisecond, err
}

// sleep returns an error if the context ends before the time.
func sleep(ctx context.Context, d time.Duration) error {
	if d <= 0 {
		return nil
	}
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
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
