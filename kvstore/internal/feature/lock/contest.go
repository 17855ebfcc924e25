package lock

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// turnSuffixBytes is the room that a request ID leaves for the number of a turn.
const turnSuffixBytes = 12

// contest is a claim that waits in the queue, and tries to take the lock at each turn.
//
// Invariant: the writes of each turn have a request ID of their own, because the partition remembers
// that an ID has failed. The IDs follow from that of the claim, so its repetition meets them again.
type contest struct {
	locks *Locks
	claim Claim
	// waiter has the ticket, and the ID for the next turn.
	waiter waiter
	// lostTurns counts the IDs that have failed.
	lostTurns int
	// replaying is set while the queue has known every ID, so that the claim only repeats an earlier one.
	replaying bool
	// hadLock is set if that earlier claim has had its lock, and has lost it.
	hadLock bool
}

// newContest returns the contest for a claim that has an ID.
func newContest(l *Locks, claim Claim) *contest {
	return &contest{
		locks:     l,
		claim:     claim,
		waiter:    waiter{Ticket: claim.Ticket, ID: *claim.ID},
		replaying: true,
	}
}

// run waits for turns until one gives it the lock.
func (c *contest) run(ctx context.Context) (api.Lock, error) {
	end := time.Now().Add(c.claim.Wait)
	if deadline, ok := ctx.Deadline(); ok && deadline.Before(end) {
		end = deadline.Add(-time.Until(deadline) / 8) // the queue has to answer in time
	}
	for {
		lock, err := c.round(ctx, end)
		if err == nil {
			return lock, nil
		}
		if c.outlasts(err) {
			_ = sleep(ctx, retryPause) // the context is checked below
		} else if c.hadLock || !errors.Is(err, api.ErrConditionFailed) {
			return api.Lock{}, err
		}
		if ctx.Err() != nil || !time.Now().Before(end) {
			return api.Lock{}, err
		}
	}
}

// outlasts reports whether an error comes from a failover that the claim waits out. A client that
// returns is better served by another node.
func (c *contest) outlasts(err error) bool {
	return errors.Is(err, api.ErrUnavailable) && !isFinal(err) && !c.claim.Returns
}

// round asks the queue once, and tries to take the lock if the answer allows that. The error is
// [api.ErrConditionFailed] if the claim has no turn, or has lost it.
func (c *contest) round(ctx context.Context, end time.Time) (api.Lock, error) {
	q := question{Action: actionJoin, Name: []byte(c.claim.Name), Waiter: c.waiter}
	if !c.waiter.Ticket.isZero() { // the first question returns at once, so that a failover loses no ticket
		q.Wait = max(0, min(time.Until(end), maxRound))
	}
	a, err := c.locks.ask(ctx, q)
	if err == nil && !a.Repeated {
		c.replaying = false
		c.waiter.Ticket = a.Ticket
	}

	switch {
	case a.Turn || a.Repeated:
		return c.take(ctx, a.Turn)
	case err != nil:
		return api.Lock{}, err
	default:
		return api.Lock{}, errHeld(c.claim.Name)
	}
}

// take tries the writes with the ID of the waiter, and replaces that ID if their condition fails.
func (c *contest) take(ctx context.Context, turn bool) (api.Lock, error) {
	claim := c.claim
	claim.ID = &c.waiter.ID
	lock, wrote, err := c.locks.take(ctx, claim, turn)
	if !errors.Is(err, api.ErrConditionFailed) {
		return lock, err
	}
	if wrote && c.replaying {
		c.hadLock = true
		return lock, err
	}
	c.lostTurns++
	client := c.claim.ID.Client
	client = client[:min(len(client), api.MaxClientBytes-turnSuffixBytes)]
	c.waiter.ID.Client = client + "/turn" + strconv.Itoa(c.lostTurns)
	return lock, err
}
