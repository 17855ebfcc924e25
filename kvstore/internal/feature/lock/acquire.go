package lock

import (
	"context"
	"crypto/rand"
	"errors"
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
func (l *Locks) Acquire(ctx context.Context, claim Claim) (api.Lock, error) {
	if err := command.CheckKey(key(claim.Name)); err != nil {
		return api.Lock{}, err
	}
	if !l.requests.Enter() {
		return api.Lock{}, errStopping
	}
	defer l.requests.Leave()
	if claim.Wait == 0 && !claim.Returns {
		return l.try(ctx, claim)
	}
	if claim.ID == nil {
		claim.ID = newID()
	}
	waiting := newWaitingClaim(l, claim)
	lock, err := waiting.run(ctx)
	w := waiting.bid.Question.Waiter
	if err == nil {
		l.queues.leave(claim.Name, w) // for a queue that hears of no writes
		return lock, nil
	}
	if !claim.Returns || errors.Is(ctx.Err(), context.Canceled) {
		l.leave(claim.Name, w)
	}
	if e, ok := errors.AsType[*api.Error](err); ok && !w.Ticket.isZero() {
		err = e.With(api.QueryTicket, w.Ticket.String())
	}
	return api.Lock{}, err
}

// try takes a lock that is free and has no waiters.
func (l *Locks) try(ctx context.Context, claim Claim) (api.Lock, error) {
	clientMayRepeat := claim.ID != nil
	if !clientMayRepeat {
		claim.ID = newID()
	}
	b := newBid(actionTry, claim)
	b.Remember = clientMayRepeat
	lock, _, err := l.submit(ctx, &b)
	return lock, err
}

// Withdraw removes a waiter from the queue. If the request with this ID has got the lock, it also
// releases that. The ticket may be zero, and the ID nil.
func (l *Locks) Withdraw(name string, ticket Ticket, id *api.RequestID) error {
	if !l.requests.Enter() {
		return errStopping
	}
	defer l.requests.Leave()
	ctx, cancel := context.WithTimeout(l.running, bidTimeout) // the client does not wait long
	defer cancel()
	w := waiter{Ticket: ticket}
	if id != nil {
		w.ID = *id
	}
	if _, err := l.ask(ctx, question{Action: actionLeave, Name: []byte(name), Waiter: w}); err != nil {
		return err
	}
	if id == nil {
		return nil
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
	return api.Errorf(api.CodeConditionFailed,
		"the lock %q is held, or other clients wait for it: try again later", name)
}

func newID() *api.RequestID { return &api.RequestID{Client: rand.Text()} }
