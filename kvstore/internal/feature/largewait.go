package feature

import (
	"context"
	"math"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
)

// UntilCanceled is the limit of a [LargeWait] that only its contexts end.
const UntilCanceled time.Duration = math.MaxInt64

// LargeWait decides how long a feature retries an operation whose keys a large request has locked.
// Such an operation fails with [txn.ErrBehindLarge], and has executed nothing. The retries need no
// backoff, because each attempt waits at the lock for a moment.
type LargeWait struct {
	began    time.Time
	limit    time.Duration
	contexts []context.Context
}

// NewLargeWait begins a wait that ends after the limit, or when one of the contexts ends.
func NewLargeWait(limit time.Duration, contexts ...context.Context) LargeWait {
	return LargeWait{began: time.Now(), limit: limit, contexts: contexts}
}

// Ended reports whether the caller must give up.
func (w LargeWait) Ended() bool {
	for _, ctx := range w.contexts {
		if ctx.Err() != nil {
			return true
		}
	}
	return time.Since(w.began) >= w.limit
}

// ShouldRetry reports whether a large request has caused err, and the wait has not ended.
func (w LargeWait) ShouldRetry(err error) bool { return txn.IsBehindLarge(err) && !w.Ended() }
