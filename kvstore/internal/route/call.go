package route

import (
	"time"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/admission"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// call is the retry loop that takes some [work] to the primary of a partition. It makes one attempt after
// the other, until one has a result or the deadline has passed.
//
// Invariant: another attempt begins only if the error of the last one proves that nothing was
// executed, or if the work is idempotent. So a write takes effect at most once.
type call struct {
	router *Router
	caller *Caller
	work   work

	// partition is the one whose primary executes the work, or -1 if the request is invalid.
	partition       int
	elsewhere       Elsewhere
	start, deadline time.Time
	// route finds the primary in the cluster map, and backs off between attempts.
	route engine.Route
	// memory counts the values and replies towards [Router.Quota]. If it is nil, they do not count.
	memory *admission.Claim

	// state says whether local or remote has the attempt that is in flight.
	state  state
	local  replica.Attempt
	remote rpc

	replies []message.Reply
	err     error
	// readLocally is set if this node's replicas have served a read, and sentRPC if another node was asked.
	readLocally, sentRPC bool
}

// work is what a [call] executes. [request] is the plain implementation.
type work interface {
	// tryLocalRead reports whether it has served the work from this node's replicas, without a primary.
	// The call then has its result.
	tryLocalRead() bool
	// execute begins an attempt if this node is the primary, and forward if another node is. Both may
	// return while the attempt is in flight.
	execute() error
	forward() error
	// recoverFrom prepares another attempt after an error, and reports whether there is one.
	recoverFrom(err error) bool
}

// state says where the current attempt of a call runs.
type state int

const (
	// idle: no attempt is in flight. The last one has ended with the call's replies or error.
	idle state = iota
	// runningLocally: the request is in the log of a replica of this node, and may wait for its commit.
	runningLocally
	// runningRemotely: the request was sent to another node, which has not responded yet.
	runningRemotely
)

// open initializes a new call, and starts its timeout. A timeout of 0 stands for the default.
func (c *call) open(rt *Router, caller *Caller, timeout time.Duration) {
	c.router = rt
	c.caller = caller
	c.partition = -1
	c.elsewhere = caller.Elsewhere
	c.memory = caller.Memory
	c.start = rt.now()
	c.deadline = caller.deadline(c.start, timeout)
}

// retryUntil begins the search for the primary of the call's partition. The call makes at least one attempt,
// and no further one after the deadline.
func (c *call) retryUntil(deadline time.Time) {
	c.route = c.router.engine.Route(c.caller.Context, c.partition)
	c.route.Deadline = deadline
	c.route.Task = c.caller.Task
	c.route.Trace = c.caller.Task.Trace
}

// begin makes attempts until one is in flight, or until the call has its result.
func (c *call) begin() {
	for c.err == nil {
		if !c.work.tryLocalRead() {
			if !c.route.Next() {
				c.err = unavailable(c.route.Err())
				return
			}
			c.err = c.attempt()
		}
		if !c.retry() {
			return
		}
	}
}

// attempt begins one attempt, on the primary that c.route has found.
func (c *call) attempt() error {
	primary := c.route.Primary
	if c.elsewhere == Redirect {
		primary = c.likelyPrimary()
	}
	switch {
	case primary.ID == c.router.id:
		return c.work.execute()
	case c.elsewhere == Forward:
		return c.work.forward()
	default:
		return c.redirect(primary)
	}
}

// finish waits for the result, and retries while the work was certainly not executed.
func (c *call) finish() {
	for {
		c.await()
		if !c.retry() {
			return
		}
		c.begin()
	}
}

// await waits for the end of the current attempt, if there is one.
func (c *call) await() {
	switch c.state {
	case runningLocally:
		c.replies, c.err = c.local.Finish()
	case runningRemotely:
		c.replies, c.err = c.receive()
	case idle:
	}
	c.state = idle
}

// retry reports whether the last attempt has failed, and another one follows.
func (c *call) retry() bool { return c.err != nil && c.work.recoverFrom(c.err) }

// retryIfNotExecuted clears the call's error and returns true if err proves that nothing was executed, for
// example because the node is no longer the primary.
func (c *call) retryIfNotExecuted(err error) bool {
	if !c.route.Again(err) {
		return false
	}
	c.err = nil
	return true
}

// replica returns this node's replica of the call's partition. This node must be its primary.
func (c *call) replica() *replica.Replica { return replica.Of(c.route.Replica) }

// newJob returns the job with which a replica executes a plan for the call.
func (c *call) newJob(plan *command.Plan) replica.Job {
	plan.Host.Memory = c.memory
	return replica.Job{Context: c.caller.Context, Deadline: c.deadline, Task: c.caller.Task, Plan: plan}
}

// startJob evaluates a job on a primary of this node, and appends its writes to the log: see
// [replica.Attempt.Start]. [call.await] then waits for the commit.
func (c *call) startJob(primary *replica.Replica, job replica.Job) error {
	if err := c.local.Start(primary, job); err != nil {
		return err
	}
	c.state = runningLocally
	return nil
}
