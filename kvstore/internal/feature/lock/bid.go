package lock

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/internal/trace"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// This file sends an attempt to take a lock, a [bid], to the lock's primary, and repeats it until its
// outcome is known.

// bidTimeout is how long a node tries to learn the outcome of one [bid], with all its repetitions.
const bidTimeout = 10 * time.Second

// bid is one attempt to take a lock. In one call, the primary asks the lock's queue whether it is this
// client's turn (see [queues]), and if so makes the writes that take the lock. For example, the first
// bid for a free lock without waiters returns the lock. The first bid for a held lock returns only a
// [Ticket], and the client's node bids again when its turn has come.
//
// Invariant: a bid does not wait for the holder to release the lock. So it ends soon, and the client's
// node can always await its outcome and release a lock that its client no longer wants. It also means
// that the primary never takes a lock for a waiter by itself. The waiter's node may hang by the time
// that the lock is free, and the lock would then stay unused until it expires.
type bid struct {
	// Question asks the queue whether the client may try now. Its action is [actionJoin] or
	// [actionTry], and its Wait is 0. The request ID in its waiter is also the ID of the first write
	// (see [Locks.take]).
	Question question `json:"question"`
	// TTL is the time to live, in milliseconds.
	TTL int64 `json:"ttl_ms"`
	// Holder is stored with the lock.
	Holder api.Holder `json:"holder"`
	// Nonce is a random [api.RequestID.Client] for the second write of [Locks.take], which stores the
	// token. It stays the same when this node repeats the bid, so that write is executed once. It
	// differs when the client repeats its request. That request must not get the stored answer of the
	// earlier one, but change the key's version. The earlier request's node, whose client has
	// disconnected, then cannot release the lock any more (see [Locks.storeToken]).
	Nonce string `json:"nonce"`
	// Remember makes the primary execute the first write even if it is not the client's turn, with a
	// condition that fails. The partition remembers that refusal under the request ID. So a delayed
	// copy of the request cannot take the lock after the client was told that it has failed.
	Remember bool `json:"remember"`
	// InDoubt is set if this bid was sent before and its answer was lost, so that it may already have
	// taken the lock. As with Remember, the primary then always executes the first write. That returns
	// the result of the earlier attempt, or keeps it from succeeding later (see [firstWrite]).
	InDoubt bool `json:"in_doubt"`
}

// newBid returns the first [bid] for a [Claim]. claim.ID must not be nil.
func newBid(a action, claim Claim) bid {
	w := waiter{Ticket: claim.Ticket, ID: *claim.ID}
	return bid{
		Question: question{Action: a, Name: []byte(claim.Name), Waiter: w},
		TTL:      claim.TTL,
		Holder:   claim.Holder,
		Nonce:    rand.Text(),
	}
}

func (b *bid) name() string { return string(b.Question.Name) }

// outcome is the primary's answer to a [bid].
type outcome struct {
	// Queue is what the lock's queue has answered to [bid.Question].
	Queue answer `json:"queue"`
	// Tried is set if the primary has attempted the first write of [Locks.take], which creates the
	// lock's key. It usually does not while the lock is held or other clients are ahead. Wrote is set
	// if that write has succeeded, now or in an earlier attempt with the same request ID.
	Tried bool  `json:"tried"`
	Wrote bool  `json:"wrote"`
	Grant grant `json:"grant"`
	// Error says why the [bid] has not got the lock, for example because it is held. An error in asking
	// the queue is in Queue.Error instead.
	Error *api.Error `json:"error,omitempty"`
	// Waits explain a [bid] that was slow.
	Waits []trace.Wait `json:"waits,omitempty"`
}

// submit executes a [bid] for a client, and returns the lock if the bid has got it. If the client has
// disconnected meanwhile, submit releases the lock again. It updates b for the next attempt: it stores
// the waiter's ticket, and sets InDoubt if an answer was lost. The error is [api.ErrOutcomeUnknown] if
// it has not learned the outcome in time.
func (l *Locks) submit(client context.Context, b *bid) (api.Lock, outcome, error) {
	// The attempt keeps the client's deadline, but goes on if the client disconnects. This node must
	// learn whether it has taken the lock, so that it can release it.
	deadline := time.Now().Add(bidTimeout)
	if d, ok := client.Deadline(); ok && d.Before(deadline) {
		deadline = d
	}
	ctx, cancel := context.WithDeadline(trace.With(l.running, trace.From(client)), deadline)
	defer cancel()

	o, err := l.settle(ctx, b)
	if err != nil {
		return api.Lock{}, o, err
	}
	if o.Grant.Version != "" && errors.Is(client.Err(), context.Canceled) {
		l.revoke(ctx, b.name(), o.Grant.Version)
		return api.Lock{}, o, api.Errorf(api.CodeUnavailable, "the request for the lock %q was cancelled", b.name())
	}
	ttl := min(b.TTL, o.Grant.Lasts.Milliseconds())
	if ttl <= 0 {
		return api.Lock{}, o, errExpired(b.name())
	}
	return api.Lock{Name: b.name(), Token: o.Grant.Token, TTL: ttl}, o, nil
}

// settle sends a [bid], and repeats it until its outcome is known or the context ends.
func (l *Locks) settle(ctx context.Context, b *bid) (outcome, error) {
	for {
		o, err := l.deliver(ctx, *b)
		if !o.Queue.Ticket.isZero() {
			b.Question.Waiter.Ticket = o.Queue.Ticket
		}
		// "Unavailable" proves only that this attempt was not executed. If the answer to an earlier
		// one was lost, that one may still have taken the lock.
		stillInDoubt := b.InDoubt && errors.Is(err, api.ErrUnavailable)
		if !stillInDoubt && !errors.Is(err, api.ErrOutcomeUnknown) {
			return o, err
		}
		b.InDoubt = true
		if sleep.For(ctx, retryPause) != nil {
			return o, errInDoubt(b.name())
		}
	}
}

func errInDoubt(name string) error {
	return api.Errorf(api.CodeOutcomeUnknown, "the primary did not confirm in time; the lock %q may or may not have been taken", name)
}

// deliver executes a [bid] at most once, and waits for a failover if necessary. It subtracts the
// duration of the call from [grant.Lasts], so that the caller can count that time from now. The error
// is of package api.
func (l *Locks) deliver(ctx context.Context, b bid) (outcome, error) {
	var o outcome
	err := l.withPrimary(ctx, b.name(), func(target *engine.Route) (err error) {
		sent := time.Now()
		if target.Replica != nil {
			o, err = l.serveBid(ctx, target, b)
		} else {
			o, err = l.sendBid(ctx, target, b)
		}
		o.Grant.Lasts -= time.Since(sent)
		return err
	})
	if err == nil && o.Error != nil {
		return o, o.Error
	}
	return o, err
}

// serveBid executes a [bid]: it asks the queue, and makes the writes if the client may try. It runs on
// the primary. If it returns an error, it has written nothing. An error of the writes is in the outcome.
func (l *Locks) serveBid(ctx context.Context, target *engine.Route, b bid) (outcome, error) {
	arrived := time.Now()
	a, err := l.askOnce(ctx, target, b.Question)
	o := outcome{Queue: a}
	if err != nil {
		return o, err
	}
	o.Tried = a.Turn || a.Repeated || b.Remember || b.InDoubt
	if !o.Tried {
		o.Error = asAPIError(errHeld(b.name()))
		return o, nil
	}
	o.Grant, o.Wrote, err = l.take(ctx, b, a.Turn, arrived)
	o.Error = asAPIError(err)
	return o, nil
}
