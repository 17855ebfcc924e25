package client

import (
	"context"
	"errors"
	"math"
	"net/http"
	"time"

	"github.com/hashicorp/go-retryablehttp"

	"github.com/skshohagmiah/clusterkit/kvstore/client/clusterview"
)

const (
	// The wait before the nth retry is n times a random duration in this range.
	minBackoff = 5 * time.Millisecond
	maxBackoff = 10 * time.Millisecond

	// minWriteTime is the remaining time that another attempt of a write needs. An
	// attempt that is cut off would make a certain outcome unknown.
	minWriteTime = 50 * time.Millisecond
)

var errNoTimeLeft = errors.New("not enough time left for another attempt")

// retrier repeats a request until the verdict on an attempt is final or the context
// ends. The transport sends each attempt to the current endpoint.
type retrier = *retryablehttp.Client

// newRetrier returns a retrier. perAttempt limits each attempt, and 0 means only
// the context does.
func newRetrier(transport http.RoundTripper, perAttempt time.Duration, ring *clusterview.Ring, cfg Config) retrier {
	return &retryablehttp.Client{
		HTTPClient: &http.Client{
			Transport: transport,
			Timeout:   perAttempt,
			// Following a redirect with status 307 or 308 would send a write again.
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
		RetryMax: math.MaxInt, // the context ends the retries
		// The default backoff has no jitter, so clients that failed together would
		// retry together.
		Backoff:      retryablehttp.LinearJitterBackoff,
		RetryWaitMin: minBackoff,
		RetryWaitMax: maxBackoff,
		// The default policy retries all methods after connection errors and 5xx
		// answers, which could execute a write twice.
		CheckRetry: func(ctx context.Context, resp *http.Response, err error) (bool, error) {
			op := operationOf(ctx)
			op.settle(resp, err)
			if op.turnsLarge() {
				op.restart = op.mayRetry(ctx, cfg.ShouldRetry) && op.hasTimeLeft(ctx)
				return false, nil
			}
			if op.verdict == again || op.verdict == unknown {
				ring.Skip(op.addr)
			}
			return op.mayRetry(ctx, cfg.ShouldRetry), nil
		},
		// Only after the backoff is it known whether enough time is left for a write.
		PrepareRetry: func(req *http.Request) error {
			op := operationOf(req.Context())
			if !op.hasTimeLeft(req.Context()) {
				return errNoTimeLeft
			}
			cfg.Logger.Debug("retrying", "method", req.Method, "endpoint", op.addr, "cause", op.cause)
			return nil
		},
	}
}

// hasTimeLeft reports whether another attempt may begin before the deadline of the context.
func (op *operation) hasTimeLeft(ctx context.Context) bool {
	deadline, _ := ctx.Deadline()
	return !op.write || time.Until(deadline) >= minWriteTime
}

// operationOf returns the operation that a request belongs to.
func operationOf(ctx context.Context) *operation {
	return ctx.Value(operationKey{}).(*operation)
}
