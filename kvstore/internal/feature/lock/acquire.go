package lock

import (
	"context"
	"crypto/rand"
	"errors"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
)

const (
	// cleanUpTimeout limits the work for a client that has given up.
	cleanUpTimeout = time.Second
	// retryPause is the delay before a request follows one that has failed.
	retryPause = 20 * time.Millisecond
)

// Claim asks for a lock.
type Claim struct {
	Name string
	// TTL is the time to live from the grant on, in milliseconds.
	TTL int64
	// ID is optional. A repetition returns the same lock while that is held.
	ID   *api.RequestID
	Wait time.Duration
	// Returns is set if the client asks again after the wait, so that its place stays for a moment.
	// Ticket is zero in the first of these requests.
	Returns bool
	Ticket  Ticket
}

// Acquire takes a lock after all earlier waiters. The error is [api.ErrConditionFailed] if the wait
// ends first. The errors of a waiter have its ticket in the details.
func (l *Locks) Acquire(ctx context.Context, req Claim) (api.Lock, error) {
	if err := command.CheckKey(key(req.Name)); err != nil {
		return api.Lock{}, err
	}
	if !l.enter() {
		return api.Lock{}, errStopping
	}
	defer l.inUse.RUnlock()
	if req.Wait == 0 && !req.Returns {
		return l.try(ctx, req)
	}
	if req.ID == nil {
		req.ID = newID()
	}
	w := waiter{req.Ticket, *req.ID}
	lock, err := l.wait(ctx, req, &w)
	if err == nil {
		l.queues.leave(req.Name, w) // for a queue that hears of no writes
		return lock, nil
	}
	if !req.Returns || errors.Is(ctx.Err(), context.Canceled) {
		l.leave(req.Name, w)
	}
	if e, ok := errors.AsType[*api.Error](err); ok && w.Ticket != (Ticket{}) {
		err = e.With(api.QueryTicket, w.Ticket.String())
	}
	return api.Lock{}, err
}

// try takes a lock that is free and has no waiters.
func (l *Locks) try(ctx context.Context, req Claim) (api.Lock, error) {
	a, err := l.ask(ctx, question{Action: actionTry, Name: []byte(req.Name)})
	if err != nil {
		return api.Lock{}, err
	}
	if !a.Turn && req.ID == nil {
		return api.Lock{}, errHeld(req.Name)
	}
	lock, _, err := l.take(ctx, req, a.Turn)
	return lock, err
}

// wait waits for turns until one gives it the lock. It keeps w up to date.
func (l *Locks) wait(ctx context.Context, req Claim, w *waiter) (api.Lock, error) {
	end := time.Now().Add(req.Wait)
	if deadline, ok := ctx.Deadline(); ok && deadline.Before(end) {
		end = deadline.Add(-time.Until(deadline) / 8) // the queue has to answer in time
	}
	id, turns, repeated := *req.ID, 0, true
	req.ID = &w.ID
	for {
		q := question{Action: actionJoin, Name: []byte(req.Name), Waiter: *w}
		if w.Ticket != (Ticket{}) { // the first question returns at once, so that a failover loses no ticket
			q.Wait = max(0, min(time.Until(end), maxRound))
		}
		a, err := l.ask(ctx, q)
		if err == nil {
			if repeated = repeated && a.Repeated; !a.Repeated {
				w.Ticket = a.Ticket
			}
			err = errHeld(req.Name)
		}
		if a.Turn || a.Repeated {
			lock, wrote, failure := l.take(ctx, req, a.Turn)
			if err = failure; err == nil {
				return lock, nil
			}
			if errors.Is(err, api.ErrConditionFailed) {
				if wrote && repeated {
					return lock, err // this request has had its lock
				}
				turns++ // the partition remembers the failure of this ID
				w.ID.Client = id.Client[:min(len(id.Client), api.MaxClientBytes-12)] + "/turn" + strconv.Itoa(turns)
			}
		}
		// A client that returns is better served by another node. Others wait out a failover.
		passing := errors.Is(err, api.ErrUnavailable) && !isFinal(err) && !req.Returns && sleep(ctx, retryPause) == nil
		if !passing && !errors.Is(err, api.ErrConditionFailed) || ctx.Err() != nil || !time.Now().Before(end) {
			return api.Lock{}, err
		}
	}
}

// Withdraw removes a waiter from the queue. If the request with this ID has got the lock, it also
// releases that. The ticket may be zero, and the ID nil.
func (l *Locks) Withdraw(name string, ticket Ticket, id *api.RequestID) error {
	if !l.enter() {
		return errStopping
	}
	defer l.inUse.RUnlock()
	ctx, cancel := context.WithTimeout(l.running, takeTimeout) // the client does not wait long
	defer cancel()
	w := waiter{Ticket: ticket}
	if id != nil {
		w.ID = *id
	}
	if _, err := l.ask(ctx, question{Action: actionLeave, Name: []byte(name), Waiter: w}); err != nil || id == nil {
		return err
	}
	return l.undo(ctx, name, id)
}

// leave removes a place. If that fails, the place lapses.
func (l *Locks) leave(name string, w waiter) {
	ctx, cancel := context.WithTimeout(l.running, cleanUpTimeout)
	defer cancel()
	_, _ = l.ask(ctx, question{Action: actionLeave, Name: []byte(name), Waiter: w})
}

func errHeld(name string) error {
	return api.Errorf(api.CodeConditionFailed, "the lock %q is held, or other clients wait for it: try again later", name)
}

func newID() *api.RequestID { return &api.RequestID{Client: rand.Text()} }
