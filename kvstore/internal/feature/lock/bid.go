package lock

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// This file brings a bid to the primary of the lock, and repeats it until its outcome is known.

// bidTimeout limits a bid with its repetitions.
const bidTimeout = 10 * time.Second

// bid asks the queue for a turn, and takes the lock if it gets one. The primary does both in one call.
//
// Invariant: a bid does not wait for the holder. So the client's node can always await the outcome
// and release a lock that its client no longer wants, and a node that hangs gets no later grant.
type bid struct {
	// Question is a join or a try without a wait. The ID of its waiter is that of the first write.
	Question question `json:"question"`
	// TTL is the time to live, in milliseconds.
	TTL int64 `json:"ttl_ms"`
	// Nonce is the client in the request ID of the second write. Unlike the ID of the first, it
	// differs when the client repeats its request.
	Nonce string `json:"nonce"`
	// Remember makes the partition remember a refusal too, so that the ID can no longer take the lock.
	Remember bool `json:"remember"`
	// InDoubt is set if this bid was sent before, with an unknown outcome. It implies Remember.
	InDoubt bool `json:"in_doubt"`
}

// newBid returns the first bid for a claim that has an ID.
func newBid(a action, claim Claim) bid {
	w := waiter{Ticket: claim.Ticket, ID: *claim.ID}
	return bid{
		Question: question{Action: a, Name: []byte(claim.Name), Waiter: w},
		TTL:      claim.TTL,
		Nonce:    rand.Text(),
	}
}

func (b *bid) name() string { return string(b.Question.Name) }

// outcome is the answer to a bid.
type outcome struct {
	// Queue is the answer to its question.
	Queue answer `json:"queue"`
	// Tried is set if the first write was attempted, and Wrote if it has succeeded, now or earlier.
	Tried bool  `json:"tried"`
	Wrote bool  `json:"wrote"`
	Grant grant `json:"grant"`
	// Error says why there is no grant, although the queue has answered.
	Error *api.Error `json:"error,omitempty"`
}

// submit returns the lock that a bid has got. It records in the bid its ticket, and whether it was in
// doubt. The error is [api.ErrOutcomeUnknown] if it still is.
func (l *Locks) submit(client context.Context, b *bid) (api.Lock, outcome, error) {
	// The bid goes on if the client disconnects, so that this node knows what to release.
	deadline := time.Now().Add(bidTimeout)
	if d, ok := client.Deadline(); ok && d.Before(deadline) {
		deadline = d
	}
	ctx, cancel := context.WithDeadline(l.running, deadline)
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

// settle repeats a bid until its outcome is known, or the context ends.
func (l *Locks) settle(ctx context.Context, b *bid) (outcome, error) {
	for {
		o, err := l.deliver(ctx, *b)
		if !o.Queue.Ticket.isZero() {
			b.Question.Waiter.Ticket = o.Queue.Ticket
		}
		// An attempt that was not executed says nothing about the earlier ones.
		stillInDoubt := b.InDoubt && errors.Is(err, api.ErrUnavailable)
		if !stillInDoubt && !errors.Is(err, api.ErrOutcomeUnknown) {
			return o, err
		}
		b.InDoubt = true
		if sleep(ctx, retryPause) != nil {
			return o, errInDoubt(b.name())
		}
	}
}

func errInDoubt(name string) error {
	return api.Errorf(api.CodeOutcomeUnknown, "the primary did not confirm in time; the lock %q may or may not have been taken", name)
}

// deliver executes a bid at most once, and waits for a failover if necessary. The time that the grant
// lasts counts from the return. The error is of package api.
func (l *Locks) deliver(ctx context.Context, b bid) (outcome, error) {
	var o outcome
	err := l.withPrimary(ctx, b.name(), func(target *engine.Route) (err error) {
		sent := time.Now()
		if target.Replica != nil || target.Primary.Protocol < protocol.LockBids {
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

// serveBid executes a bid: on the primary, or on the client's node if the primary accepts no bids.
// After an error, it has written nothing.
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
