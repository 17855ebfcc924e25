package script

import (
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
)

// sharedTime is the time that all attempts of one request share.
type sharedTime struct {
	// timeout is that of the caller. deadline ends the attempts of a small request.
	timeout  time.Duration
	deadline time.Time
	// latest ends those of a large request, and deadline never passes it. It is later than the first
	// deadline only for a caller that is [route.Caller.Patient].
	latest time.Time
	// renewals counts the calls of renew.
	renewals int
}

func newSharedTime(caller *route.Caller) sharedTime {
	now := time.Now()
	t := sharedTime{timeout: caller.Timeout, deadline: now.Add(caller.Timeout)}
	t.latest = t.deadline
	if caller.Patient {
		t.latest = now.Add(max(caller.Timeout, txn.LargeTimeout))
	}
	return t
}

// left returns the time that remains for the attempts of a large or a small request.
func (t *sharedTime) left(large bool) time.Duration {
	if large {
		return time.Until(t.latest)
	}
	return time.Until(t.deadline)
}

// renew gives the next attempts the whole timeout again. The time so far has gone to something whose
// duration grows with the data, such as a large request that had locked the keys.
func (t *sharedTime) renew() {
	t.renewals++
	t.deadline = time.Now().Add(min(t.timeout, time.Until(t.latest)))
}
