package route

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/memory"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/binaryconn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// This file repeats a request that has exceeded the small limits as a large one, and lets large requests
// take turns. Package limits defines both words, and package txn executes large requests.

// largeRequests is what the large requests of a node share.
type largeRequests struct {
	limits limits.Request
	// executing has a token for each large request that this node coordinates, and forwarding for each that
	// it has sent to another node. These are their turns. With one kind of turn, two nodes that forward
	// large requests to each other would wait for each other.
	executing, forwarding chan struct{}
	// delays counts how often a request has got more time, because a large one had locked its keys.
	delays atomic.Uint64
}

func newLargeRequests(node string, affordable memory.Large) largeRequests {
	turns := max(1, affordable.AtOnce)
	nodeLimits := limits.ForData(min(cmp.Or(affordable.DataBytes, limits.MaxData), limits.MaxData))
	nodeLimits.Node = node
	return largeRequests{
		limits:     nodeLimits,
		executing:  make(chan struct{}, turns),
		forwarding: make(chan struct{}, turns),
	}
}

// LargeLimits returns the limits of a large request on this node. The caller must not change them.
func (rt *Router) LargeLimits() *limits.Request { return &rt.large.limits }

// LargeAtOnce returns how many large requests this node executes at a time.
func (rt *Router) LargeAtOnce() int { return cap(rt.large.executing) }

var (
	errNoTurn = api.Errorf(api.CodeUnavailable,
		"the request is large, and has waited too long for other large requests of this node, so it was not executed: retry")
	// errNoMemory replaces [command.ErrOverQuota] for a client that has no large requests. It retries by itself.
	errNoMemory    = api.Errorf(api.CodeUnavailable, "%s", command.ErrOverQuota.Message)
	errBeforeLarge = api.Errorf(api.CodeTooLarge, "commands: the request is too large%s", needsUpgrade).With("limited_by", "protocol")
)

var needsUpgrade = fmt.Sprintf("; the limits rise when the cluster uses protocol %d: upgrade all nodes", protocol.LargeRequests)

// IsBeforeLarge reports whether a request has failed with err because the cluster has no large requests yet.
func IsBeforeLarge(err error) bool {
	e, ok := errors.AsType[*api.Error](err)
	return ok && e.Details["limited_by"] == "protocol"
}

// StaySmall is the [Caller.BeforeLarge] of a caller that repeats a request in another way if it exceeds the
// small limits.
func StaySmall() error { return rest.ErrRepeatAsLarge }

// IsRepeatAsLarge reports whether a large request was refused because its sender wants to repeat it itself.
// That is no failure, so neither the metrics nor the warnings count it.
func IsRepeatAsLarge(err error) bool {
	e, ok := errors.AsType[*api.Error](err)
	return ok && e.Details["reason"] == api.ReasonLarge
}

func (c *call) isLarge() bool { return c.request.Large || c.group != nil && c.group.Large }

// connections returns the pool for the call. A connection sends its long messages one after the other, so
// large requests and their steps have connections of their own.
func (c *call) connections() *binaryconn.Pool {
	if c.isLarge() || c.step != nil && c.step.Large {
		return &c.router.largeConns
	}
	return &c.router.conns
}

// mayGrow reports whether the last attempt has exceeded the small limits, and this node should repeat the
// request as a large one.
func (c *call) mayGrow() bool {
	if !command.Outgrown(c.err) || !c.couldGrow() {
		return false
	}
	m := c.router.cluster.Map()
	return m != nil && m.Protocol >= protocol.LargeRequests
}

// couldGrow reports whether the call has a request that this node would repeat as a large one.
func (c *call) couldGrow() bool {
	return c.step == nil && c.group == nil && !c.caller.Relayed && c.request.MayGrow()
}

// grow makes the call's request a large one. It leaves any error in c.err.
func (c *call) grow() {
	request := c.request.Request
	request.Large = true
	c.pipelined = false
	wasOverQuota := command.IsOverQuota(c.err)
	c.setRequest(request)
	if wasOverQuota && c.err == rest.ErrOutdatedClient { //nolint:errorlint // errors.Is would only compare the codes
		c.err = errNoMemory
	}
}

// limitLarge gives a large request the limits of this node.
func (c *call) limitLarge(m *clusterkit.Map, request *command.Request) error {
	// The map of a node that has forwarded the request may show the end of the upgrade before this one.
	if m.Protocol < protocol.LargeRequests && !c.caller.Relayed {
		return errBeforeLarge
	}
	return request.LimitTo(c.router.LargeLimits())
}

// admitLarge waits until the caller is ready for a large request, whose time begins only then.
func (c *call) admitLarge() error {
	if c.caller.BeforeLarge == nil {
		return nil
	}
	err := c.caller.BeforeLarge()
	c.deadline = c.caller.longDeadline(time.Now())
	return err
}

// minAttempt is the time that another attempt needs. With less, the primary's refusal might arrive too late,
// and a write that was never executed would end with an unknown outcome.
const minAttempt = 250 * time.Millisecond

// outlastLarge prepares another attempt after [txn.ErrBehindLarge], and reports whether there is one. The
// request gets its usual time again, so that it does not fail only because a large one takes long. A step
// and a request from another router get none: the error goes back to the node of their client.
func (c *call) outlastLarge() bool {
	isPipeline := c.group != nil && len(c.group.Members) > 1
	if c.step != nil || c.caller.Relayed || isPipeline {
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
	c.setRoute(c.deadline)
	c.caller.Delayed = true
	c.router.large.delays.Add(1)
	c.err = nil
	return true
}

// takeTurn waits until a large request has one of some turns, which requests get in the order of their
// arrival. The caller has left its round, and calls endTurn exactly once.
func (c *call) takeTurn(turns chan struct{}) (endTurn func(), err error) {
	// A write that begins shortly before its deadline would have an unknown outcome.
	ctx, cancel := context.WithTimeout(c.caller.Context, time.Until(c.deadline)*3/4)
	defer cancel()
	select {
	case turns <- struct{}{}:
		return func() { <-turns }, nil
	case <-ctx.Done():
		return nil, errNoTurn
	}
}

// forwardLarge sends a large request to its primary, and waits for the answer.
func (c *call) forwardLarge() error {
	c.caller.Task.Leave()
	defer c.caller.Task.Return()
	queued := time.Now()
	endTurn, err := c.takeTurn(c.router.large.forwarding)
	if err != nil {
		return err
	}
	defer endTurn()
	c.route.Extend(time.Since(queued))
	if c.primaryChanged() {
		return engine.ErrNotServing
	}
	return c.acrossHandover(func() error {
		if err := c.forward(); err != nil {
			return err
		}
		c.await()
		return c.err
	})
}

// explainLimit adds to the error of a request that is too large that an upgrade raises the limit, if it does.
func (c *call) explainLimit(err error) error {
	e, _ := errors.AsType[*api.Error](err)
	m := c.router.cluster.Map()
	if e == nil || m == nil || e.Details["limited_by"] != "" {
		return err
	}
	if !c.couldGrow() || m.Protocol >= protocol.LargeRequests {
		return err
	}
	e = e.With("limited_by", "protocol")
	e.Message += needsUpgrade
	return e
}
