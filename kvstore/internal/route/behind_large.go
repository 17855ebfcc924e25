package route

import (
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
)

// behindLargePatience is how long a small transaction goes on locking after it has met the locks of a large request.
const behindLargePatience = 400 * time.Millisecond

// largeWait limits the time that a small transaction spends behind a large request, over all its partitions. That
// request unlocks them one after the other. So each wait may be too short for a primary to report
// [txn.ErrBehindLarge], while all together use up the transaction's time.
type largeWait struct {
	// since is when a step has first found keys that a large request had locked, or zero.
	since time.Time
}

// observe checks the response to a step. If a lock has timed out after the transaction has lost time to a large
// request, it replaces the error with [txn.ErrBehindLarge].
func (w *largeWait) observe(step *txn.Step) {
	switch {
	case step.Err == nil || step.Large:
	case w.since.IsZero() && txn.IsBusyWithLarge(step.Err):
		w.since = time.Now()
	case !w.since.IsZero() && step.Kind.Locks() && errors.Is(step.Err, api.ErrUnavailable):
		step.Err = txn.ErrBehindLarge
	}
}

// admit returns [txn.ErrBehindLarge] if the transaction may take no further lock. The node of its client then
// retries it with new time.
func (w *largeWait) admit(now time.Time) error {
	if !w.since.IsZero() && now.Sub(w.since) > behindLargePatience {
		return txn.ErrBehindLarge
	}
	return nil
}

// minAttempt is the time that another attempt needs. With less, the primary's rejection might arrive too late,
// and a write that was never executed would end with an unknown outcome.
const minAttempt = 250 * time.Millisecond

// outlastLarge prepares another attempt after [txn.ErrBehindLarge], and reports whether there is one. The
// request gets its usual time again, so that it does not fail only because a large one takes long. A request
// from another router gets none: the error goes back to the node of its client.
func outlastLarge(c *call) bool {
	if c.caller.Relayed {
		return false
	}
	now := time.Now()
	last := c.caller.longDeadline(c.start)
	if last.Sub(now) < minAttempt || c.caller.Context.Err() != nil {
		return false
	}
	renewed := c.caller.deadline(now, c.caller.Timeout)
	if renewed.After(last) {
		renewed = last
	}
	if renewed.After(c.deadline) {
		c.deadline = renewed
	}
	c.retryUntil(c.deadline)
	c.caller.Delayed = true
	c.router.largeDelays.Add(1)
	c.err = nil
	return true
}
