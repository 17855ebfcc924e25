package lock

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/connlimit"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// turnSuffixBytes is the room at the end of a request ID's client name for a suffix such as "/turn3".
// See [waitingClaim.replaceID].
const turnSuffixBytes = 12

// waitingClaim is a client's request for a lock while it waits, on the client's node. It makes a [bid]
// for the lock when it arrives, and another one each time the queue says that it is its turn.
//
// Invariant: after a bid's write has failed, the next bid has another request ID. The partition
// remembers the failure under the old ID, and would only repeat it. The new IDs are derived from that
// of the [Claim]: "abc", then "abc/turn1", then "abc/turn2". So if the client repeats its request, even
// on another node, that goes through the same IDs, and finds a lock that one of them has taken.
type waitingClaim struct {
	locks *Locks
	claim Claim
	// bid is the next attempt to take the lock. It carries the waiter's ticket and the request ID for
	// that attempt.
	bid bid
	// mayWait is set if the node was below its limit of waiters when the [Claim] arrived. Otherwise the
	// claim can take a free lock, but fails if it would have to wait.
	mayWait bool
	// waits is set if the [Claim] must wait until it is first in the queue and the lock is free, before
	// it makes its next [bid].
	waits bool
	// lostTurns counts the attempts to take the lock (see [bid]) whose write has failed, for example
	// because another client was faster. The partition stores each failure under the write's request
	// ID, and would answer that ID with the same failure even when the lock is free. So the next
	// attempt needs a new ID, which is made from this count: "abc/turn2" after two failures.
	lostTurns int
	// replaying is set while this [Claim] may be a client's repetition of an earlier request, with the
	// same request ID. Each [bid] then only gets the answer that the partition has stored for that
	// request's bid. It is cleared at the first ID without a stored answer, or when an answer is lost.
	replaying bool
	// hadLock is set if this [Claim] repeats a request that did get the lock, which has since expired or
	// been released. The claim then fails, because one request must not acquire a lock twice.
	hadLock bool
}

// newWaitingClaim returns the state for a [Claim] that is about to wait. claim.ID must not be nil.
func newWaitingClaim(l *Locks, claim Claim) *waitingClaim {
	return &waitingClaim{locks: l, claim: claim, bid: newBid(actionJoin, claim), replaying: true}
}

// run tries to take the lock (see [bid]), and waits in its queue between the attempts. It returns when
// it has the lock, when the claim's time is up, or after an error that more waiting cannot cure.
func (c *waitingClaim) run(ctx context.Context) (api.Lock, error) {
	node := c.locks.core
	if endWait, hasRoom := node.Waiters.Begin(connlimit.Counted(ctx), node.MaxWaiters); hasRoom {
		defer endWait()
		c.mayWait = true
	}
	end := time.Now().Add(c.claim.Wait)
	if deadline, ok := ctx.Deadline(); ok && deadline.Before(end) {
		// Stop waiting a little early, so that the queue's answer arrives before the deadline.
		end = deadline.Add(-time.Until(deadline) / 8)
	}
	for {
		lock, err := c.bidOnce(ctx, end)
		if err == nil {
			return lock, nil
		}
		if c.waitsOut(err) {
			_ = sleep.For(ctx, retryPause) // the context is checked below
		} else if c.hadLock || !errors.Is(err, api.ErrConditionFailed) {
			return api.Lock{}, err
		}
		if ctx.Err() != nil || !time.Now().Before(end) {
			return api.Lock{}, err
		}
	}
}

// waitsOut reports whether the claim should go on waiting after an error that a failover can cause. It
// does not if this node stops. Nor does it if the client will ask again with its [Ticket] (see
// [Claim.Returns]): this node may be the one that is cut off, and the client can continue on another.
func (c *waitingClaim) waitsOut(err error) bool {
	if c.claim.Returns || c.locks.waitsAllowed.Err() != nil {
		return false
	}
	return errors.Is(err, api.ErrOutcomeUnknown) || errors.Is(err, api.ErrUnavailable) && !isFinal(err)
}

// bidOnce makes one [bid] for the lock. If the [Claim] is in the queue, it first waits for its turn, at
// most until end. The error is [api.ErrConditionFailed] if the turn has not come yet, or if another
// client has taken the lock first.
func (c *waitingClaim) bidOnce(ctx context.Context, end time.Time) (api.Lock, error) {
	if c.waits {
		if err := c.awaitTurn(ctx, end); err != nil {
			return api.Lock{}, err
		}
		c.waits = false
	}

	lock, o, err := c.locks.submit(ctx, &c.bid)
	if !o.Queue.Ticket.isZero() || c.bid.InDoubt {
		c.replaying = false
	}
	if !errors.Is(err, api.ErrConditionFailed) {
		return lock, err
	}
	c.hadLock = o.Wrote && c.replaying
	if o.Tried && !c.hadLock {
		c.replaceID()
	}
	// The [Claim] waits only once it has a [Ticket], and otherwise bids again to get one. If the primary
	// failed during a wait without a ticket, the claim would have to start at the end of the new
	// queue.
	c.waits = !c.bid.Question.Waiter.Ticket.isZero()
	return api.Lock{}, err
}

// awaitTurn waits in the lock's queue with one call, for at most [maxQuestionWait]. It returns nil if
// the [Claim] should make a [bid] now. That is so if it is first in the queue and the lock is free, or
// if a write with its request ID was already executed (see [answer.Repeated]).
func (c *waitingClaim) awaitTurn(ctx context.Context, end time.Time) error {
	q := c.bid.Question
	q.Wait = max(0, min(time.Until(end), maxQuestionWait))
	if q.Wait > 0 && !c.mayWait {
		return errCrowded(c.locks.core.MaxWaiters)
	}
	a, err := c.locks.ask(ctx, q)
	if err != nil {
		return err
	}
	if a.Repeated {
		return nil
	}
	c.replaying = false
	if !a.Turn {
		return errHeld(c.claim.Name)
	}
	return nil
}

// replaceID gives the next [bid] a new request ID, such as "abc/turn1" after "abc". The partition
// remembers that the last bid has failed, and would give the same answer to the same ID.
func (c *waitingClaim) replaceID() {
	c.lostTurns++
	client := c.claim.ID.Client
	client = client[:min(len(client), kvwire.MaxClientBytes-turnSuffixBytes)]
	c.bid.Question.Waiter.ID.Client = client + "/turn" + strconv.Itoa(c.lostTurns)
	c.bid.InDoubt = false
}
