package lock

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/connlimit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// turnSuffixBytes is the room that a request ID leaves for the number of a turn.
const turnSuffixBytes = 12

// waitingClaim is a claim that waits in the queue. It bids for the lock when it arrives, and at each turn.
//
// Invariant: the writes of each turn have a request ID of their own, because the partition remembers
// that an ID has failed. The IDs follow from that of the claim, so its repetition meets them again.
type waitingClaim struct {
	locks *Locks
	claim Claim
	// bid is the next bid. Its waiter has the ticket, and the ID for the next turn.
	bid bid
	// mayWait is set if the node has room for one more waiter. Without it, the claim gets only a free lock.
	mayWait bool
	// waits is set while the claim needs a turn before it bids again.
	waits bool
	// lostTurns counts the IDs that have failed.
	lostTurns int
	// replaying is set while the queue has known every ID, so that the claim only repeats an earlier one.
	replaying bool
	// hadLock is set if that earlier claim has had its lock, and has lost it.
	hadLock bool
}

// newWaitingClaim returns the waitingClaim for a claim that has an ID.
func newWaitingClaim(l *Locks, claim Claim) *waitingClaim {
	return &waitingClaim{locks: l, claim: claim, bid: newBid(actionJoin, claim), replaying: true}
}

// run waits for turns until one gives it the lock.
func (c *waitingClaim) run(ctx context.Context) (api.Lock, error) {
	node := c.locks.core
	if endWait, hasRoom := node.Waiters.Begin(connlimit.Counted(ctx), node.MaxWaiters()); hasRoom {
		defer endWait()
		c.mayWait = true
	}
	end := time.Now().Add(c.claim.Wait)
	if deadline, ok := ctx.Deadline(); ok && deadline.Before(end) {
		end = deadline.Add(-time.Until(deadline) / 8) // the queue has to answer in time
	}
	for {
		lock, err := c.bidOnce(ctx, end)
		if err == nil {
			return lock, nil
		}
		if c.waitsOut(err) {
			_ = sleep(ctx, retryPause) // the context is checked below
		} else if c.hadLock || !errors.Is(err, api.ErrConditionFailed) {
			return api.Lock{}, err
		}
		if ctx.Err() != nil || !time.Now().Before(end) {
			return api.Lock{}, err
		}
	}
}

// waitsOut reports whether an error comes from a failover that the claim waits out. A client that
// returns is better served by another node.
func (c *waitingClaim) waitsOut(err error) bool {
	if c.claim.Returns || c.locks.waitsAllowed.Err() != nil {
		return false
	}
	return errors.Is(err, api.ErrOutcomeUnknown) || errors.Is(err, api.ErrUnavailable) && !isFinal(err)
}

// bidOnce waits for a turn if necessary, and bids once. The error is [api.ErrConditionFailed] if the
// claim has no turn, or has lost it.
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
	// A waiter first needs its ticket, so that a failover cannot lose its place.
	c.waits = !c.bid.Question.Waiter.Ticket.isZero()
	return api.Lock{}, err
}

// awaitTurn asks the queue once, and returns nil if the claim should bid.
func (c *waitingClaim) awaitTurn(ctx context.Context, end time.Time) error {
	q := c.bid.Question
	q.Wait = max(0, min(time.Until(end), maxQuestionWait))
	if q.Wait > 0 && !c.mayWait {
		return errCrowded(c.locks.core.MaxWaiters())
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

// replaceID gives the next bid a new ID, after the partition has remembered the answer to the last.
func (c *waitingClaim) replaceID() {
	c.lostTurns++
	client := c.claim.ID.Client
	client = client[:min(len(client), api.MaxClientBytes-turnSuffixBytes)]
	c.bid.Question.Waiter.ID.Client = client + "/turn" + strconv.Itoa(c.lostTurns)
	c.bid.InDoubt = false
}
