package route

import (
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// largeRequest is the [work] for a request that exceeds [limits.Small]. It waits for admission, has a longer
// timeout, and leaves the event loop. Its primary executes it as a transaction, which writes in pieces.
//
// Most requests do not know their size in advance. They run as small ones first, fail with nothing written,
// and are retried by [request.grow].
type largeRequest struct{ coordinatedRequest }

func (r largeRequest) tryLocalRead() bool {
	if !r.prepareLocalRead() {
		return false
	}
	r.caller.Task.Leave()
	defer r.caller.Task.Return()
	release, err := r.acquire(r.router.admission.Executing)
	if err != nil {
		r.err = err
		return true
	}
	defer release()
	return r.readReplicas()
}

// forward also waits for the response, because the request keeps its semaphore slot until then.
func (r largeRequest) forward() error {
	r.caller.Task.Leave()
	defer r.caller.Task.Return()
	queued := time.Now()
	release, err := r.acquire(r.router.admission.Forwarding)
	if err != nil {
		return err
	}
	defer release()
	r.route.Extend(time.Since(queued))
	if r.primaryChanged() {
		return engine.ErrNotServing
	}
	return r.acrossHandover(func() error {
		r.caller.order.awaitWrites(r.plan.Writes)
		options := rpcOptions{pool: &r.router.largeConns, idempotent: !r.plan.Writes, slow: true}
		if err := r.send(r.parsed.Request, options); err != nil {
			return err
		}
		r.await()
		return r.err
	})
}

// parseLarge is [request.parse] for a large request. It also waits until the caller is ready for it.
func (r *request) parseLarge(m message.Request) error {
	r.deadline = r.caller.longDeadline(r.start)
	r.caller.Task.Leave() // to check a million arguments
	defer r.caller.Task.Return()
	if err := r.parse(m); err != nil {
		return err
	}
	if err := r.parsed.LimitTo(r.router.LargeLimits()); err != nil {
		return err
	}
	return beginLarge(&r.call)
}

// beginLarge waits until the caller is ready for a large request, whose time begins only then. Admission
// limits the memory of such requests, so they do not count towards the quota.
func beginLarge(c *call) error {
	c.memory = nil
	if c.caller.BeforeLarge == nil {
		c.deadline = c.caller.longDeadline(c.start)
		return nil
	}
	err := c.caller.BeforeLarge()
	c.deadline = c.caller.longDeadline(time.Now())
	return err
}

// longDeadline is like [Caller.deadline] for a large request, and for one that waits for a large one.
func (c *Caller) longDeadline(start time.Time) time.Time {
	if c.Patient || c.Timeout == 0 {
		return c.deadline(start, txn.LargeTimeout)
	}
	return c.deadline(start, c.Timeout)
}

// shouldGrow reports whether an attempt has exceeded the small limits, and this node should retry the
// request as a large one.
func (r *request) shouldGrow(err error) bool {
	return command.Outgrown(err) && r.canGrow()
}

// canGrow reports whether the request has a large form, and this node is its client's node, which retries it.
func (r *request) canGrow() bool { return !r.caller.Relayed && r.parsed.MayGrow() }

// grow prepares the request again, as a large one. It leaves any error in r.err.
func (r *request) grow() {
	m := r.parsed.Request
	m.Large = true
	r.prepare(m)
}

// StaySmall is the [Caller.BeforeLarge] of a caller that retries a request in another form if it exceeds the
// small limits.
func StaySmall() error { return rest.ErrRetryAsLarge }

// IsRetryAsLarge reports whether a large request was rejected because its sender wants to retry it itself.
// That is no failure, so neither the metrics nor the warnings count it.
func IsRetryAsLarge(err error) bool {
	e, ok := errors.AsType[*api.Error](err)
	return ok && e.Details["reason"] == kvwire.ReasonLarge
}
