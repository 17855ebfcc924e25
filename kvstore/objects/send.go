package objects

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
)

const (
	// callTimeout limits a call. It is far below the time for which a primary remembers an answer.
	callTimeout = time.Minute
	// retryFor is how long a call is repeated after its first failure, and retryDelay the pause between.
	retryFor   = 10 * time.Second
	retryDelay = 20 * time.Millisecond
)

// caller makes one call at a time. Each partition remembers only its last answer, so the memory for
// retries grows with the number of concurrent calls and not with the number of all calls.
type caller struct {
	name  []byte
	calls uint64
}

// callers are those that have no call under way.
type callers struct {
	mu   sync.Mutex
	idle []caller
}

func (all *callers) take() (c caller) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if last := len(all.idle) - 1; last >= 0 {
		c, all.idle = all.idle[last], all.idle[:last]
		return c
	}
	c.name = make([]byte, 16)
	_, _ = rand.Read(c.name) // it never fails
	return c
}

func (all *callers) give(c caller) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.idle = append(all.idle, c)
}

// send makes a call, and returns the answer of the primary.
func (rt *runtime) send(ctx context.Context, key, method string, arg []byte, requestID string) ([]byte, error) {
	var c caller
	if requestID == "" {
		c = rt.callers.take()
	} else {
		name := sha256.Sum256(fmt.Appendf(nil, "%q %q %q", key, method, requestID))
		c.name = name[:]
	}
	c.calls++
	answer, repeated, err := rt.repeat(ctx, []byte(command.Call), []byte(key), c.name, binary.BigEndian.AppendUint64(nil, c.calls), []byte(method), arg)
	if requestID == "" && !repeated { // else an attempt may still run, and would delay the caller's next call
		rt.callers.give(c)
	}
	return answer, err
}

// repeat sends a command until it has an answer. unknown is set if the outcome of an attempt was unknown.
func (rt *runtime) repeat(ctx context.Context, args ...[]byte) (answer []byte, unknown bool, err error) {
	deadline := time.Now().Add(callTimeout)
	for failed := (time.Time{}); ; {
		answer, err = rt.host.Do(ctx, max(time.Until(deadline), 1), args...)
		if err == nil {
			return answer, unknown, nil
		}
		if failed.IsZero() {
			failed = time.Now()
		}
		unknown = unknown || errors.Is(err, api.ErrOutcomeUnknown)
		transient := errors.Is(err, api.ErrOutcomeUnknown) || errors.Is(err, api.ErrUnavailable)
		late := time.Since(failed) > retryFor || time.Now().After(deadline)
		if !transient || late || sleep.For(ctx, retryDelay) != nil {
			return nil, unknown, conclude(ctx, err, unknown)
		}
		next, closed := rt.app.node(ctx)
		if closed != nil || next.host.Stopped() {
			return nil, unknown, conclude(ctx, err, unknown)
		}
		rt = next
	}
}

// conclude returns the error of a call whose last attempt has failed.
func conclude(ctx context.Context, last error, unknown bool) error {
	late := errors.Is(last, &api.Error{Code: api.CodeTimeout})
	switch {
	case unknown && !errors.Is(last, api.ErrOutcomeUnknown):
		last = api.Errorf(api.CodeOutcomeUnknown, "an earlier attempt may have taken effect, and the last one has failed: %v", last)
	case late:
		last = api.Errorf(api.CodeUnavailable, "%v", last)
	}
	if _, limited := ctx.Deadline(); late && limited && ctx.Err() == nil { // the primary answers a little early
		return fmt.Errorf("%w: %w", last, context.DeadlineExceeded)
	}
	if ctx.Err() != nil {
		return fmt.Errorf("%w: %w", last, ctx.Err())
	}
	return last
}
