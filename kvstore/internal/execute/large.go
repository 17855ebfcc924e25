package execute

import (
	"errors"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
)

// A large request may keep its keys latched or locked for longer than the timeout of a small one. So a
// request that waits for such a key soon fails with [txn.ErrBehindLarge], and the client's node retries it
// with a later deadline.

// behindLargeMillis is how long a request waits for a key that a large request uses. It must be shorter
// than every timeout on the request's path, whose error would not make the client's node extend the deadline.
const behindLargeMillis = 200

// largeTimer limits one wait to [behindLargeMillis].
type largeTimer struct {
	clock    Clock
	deadline uint64
}

func startLargeTimer(clock Clock) largeTimer {
	return largeTimer{clock: clock, deadline: clock.Now() + behindLargeMillis}
}

func (t largeTimer) expired() bool { return t.clock.Now() >= t.deadline }

// forLatchesBehindLarge retries [latchSet.acquire] after errSlowHolder. The request holds no latch
// between the retries, so that the requests for its other keys do not wait too.
func (w waiter) forLatchesBehindLarge(latches *latchSet) error {
	timer := startLargeTimer(w.Clock)
	for !timer.expired() && w.Task.Sleep() {
		if err := latches.acquire(w.Task); !errors.Is(err, errSlowHolder) {
			return err
		}
	}
	return txn.ErrBehindLarge
}
