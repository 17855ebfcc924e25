package lock

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
)

const (
	// cleanUpTimeout limits the call that removes a waiter from its queue, after its client has given
	// up.
	cleanUpTimeout = time.Second
	// retryPause is the pause before a failed request is repeated.
	retryPause = 20 * time.Millisecond
)

// Claim is a client's request to acquire a lock.
type Claim struct {
	Name string
	// Holder describes the client in the list of locks.
	Holder api.Holder
	// TTL is how long the lock lasts once the client has it, in milliseconds.
	TTL int64
	// ID is optional. If the client repeats a claim with the same ID, it gets the same lock and token,
	// as long as that lock is held.
	ID *api.RequestID
	// Wait is how long this request waits if the lock is held, or if other clients wait for it.
	Wait time.Duration
	// Returns is set if the client divides a long wait into several requests. When this one ends
	// without the lock, the queue then keeps the waiter's position for [keepPlace]. Ticket is the
	// position that the previous request has reported, and is zero in the first one.
	Returns bool
	Ticket  Ticket
}

// Acquire takes a lock, after all clients that have waited longer. The error is
// [api.ErrConditionFailed] if the wait ends first. If the client has got a position in the queue, the
// details of the error have its [Ticket], with which the client can continue to wait.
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
	if err == nil {
		return lock, nil // the primary has removed the waiter from its queue when it committed the lock
	}
	w := waiting.bid.Question.Waiter
	if !claim.Returns || errors.Is(ctx.Err(), context.Canceled) {
		l.leave(claim.Name, w)
	}
	if e, ok := errors.AsType[*api.Error](err); ok && !w.Ticket.isZero() {
		err = e.With(kvwire.QueryTicket, w.Ticket.String())
	}
	return api.Lock{}, err
}

// try takes a lock for a client that does not wait. It fails unless the lock is free and has no
// waiters.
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
// releases that. The [Ticket] may be zero, and the ID nil.
func (l *Locks) Withdraw(name string, ticket Ticket, id *api.RequestID) error {
	if !l.requests.Enter() {
		return errStopping
	}
	defer l.requests.Leave()
	// A client that gives up may disconnect at once, so the work does not use its context.
	ctx, cancel := context.WithTimeout(l.running, bidTimeout)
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

// leave removes a waiter from the queue on the lock's primary. It ignores errors, because the primary
// removes the waiter anyway when it has had no call about it for [keepPlace].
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
