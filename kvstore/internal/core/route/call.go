package route

import (
	"cmp"
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/peer"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Do executes a request atomically, on keys of any partitions, and waits for a failover if
// necessary. The result is strictly serializable. The error is of package api. The replies are
// valid until the caller's next request.
func (rt *Router) Do(caller *Caller, request message.Request) ([]message.Reply, error) {
	c := &caller.call
	defer c.release()
	c.open(rt, caller, caller.Timeout)
	c.setRequest(request)
	c.begin()
	return c.finish()
}

// state says where the current attempt of a call runs.
type state int

const (
	// idle: no attempt is under way. The last one has ended with the call's replies or error.
	idle state = iota
	// runningLocally: the request is in the log of a replica of this node, and may wait for its commit.
	runningLocally
	// runningRemotely: the request was sent to another node, which has not answered yet.
	runningRemotely
)

// call takes something to a primary: the request of a client, a group of such requests, or a step of
// a transaction. It makes one attempt after the other, until one has an answer or the time is up.
//
// Invariant: another attempt begins only if the error of the last one proves that nothing was
// executed. So a request takes effect at most once.
type call struct {
	router *Router
	caller *Caller

	// Only one of these three is in use. group has several requests of a [Pipeline].
	request command.Request
	group   *command.Group
	step    *txn.Step
	// plan is what the primary evaluates: the work of the request, group or step, and the keys it needs.
	plan command.Plan

	// partition is the one whose primary executes the call, or -1 if the request is invalid.
	partition int
	// coordinated is set if the primary does not execute the call within its partition, but as a
	// coordinator that may send steps ([txn.Step]) to other partitions. That is so for keys in several
	// partitions, for a group, for a large request, and for one that reserves keys.
	coordinated bool
	// pipelined is set if the caller goes on as soon as the request is in the primary's log, before its
	// commit. The primary may then hold the entry back, to write it to disk together with later ones.
	pipelined bool
	// repeats is set if [call.Wait] may make further attempts. In a pipeline with an order it may not,
	// because a repetition would overtake later requests.
	repeats bool
	// fromCopies is set if this node's copies have answered the call, and leftNode if another node was asked.
	fromCopies, leftNode bool
	// hasReaders is set for a pipelined request on this node, if other copies of its partition answer reads.
	hasReaders      bool
	elsewhere       Elsewhere
	start, deadline time.Time
	// route is the search for the primary.
	route engine.Route

	state  state
	local  replica.Attempt
	remote forwarded
	// The result is an error, or replies, or for a group one answer for each of its requests.
	err     error
	replies []message.Reply
	answers []command.Answer

	// Most requests have one key and one reply. This memory spares them two allocations.
	oneKey   [1][]byte
	oneReply [1]message.Reply
}

// open makes c a new call, whose time begins now. A timeout of 0 stands for the default.
func (c *call) open(rt *Router, caller *Caller, timeout time.Duration) {
	*c = call{router: rt, caller: caller, elsewhere: caller.Elsewhere, start: time.Now(), partition: -1}
	c.deadline = caller.deadline(c.start, timeout)
}

// setRequest checks a request and finds its partition. It leaves any error in c.err.
func (c *call) setRequest(request message.Request) {
	request.Database = cmp.Or(request.Database, c.caller.Database)
	if request.Large {
		c.deadline = c.caller.longDeadline(c.start)
		c.caller.Task.Leave() // to check a million arguments
		defer c.caller.Task.Return()
	}
	c.err = c.parse(request)
	if request.Large && c.err == nil {
		c.err = c.admitLarge()
	}
	c.plan.Host.Scripts = (*scripts)(c)
	c.setRoute(c.deadline)
}

// setRoute prepares the search for the primary of the call's partition. It makes at least one attempt, and
// no further one after the deadline.
func (c *call) setRoute(deadline time.Time) {
	c.route = c.router.engine.Route(c.caller.Context, c.partition)
	c.route.Deadline = deadline
	c.route.Task = c.caller.Task
}

// begin makes attempts until one is under way, or until the request has its answer or a final error.
func (c *call) begin() {
	for c.err == nil {
		switch {
		case c.readCopies():
		case c.route.Next():
			c.err = c.attempt()
		default:
			c.err = unavailable(c.route.Err())
			return
		}
		if !c.retry() {
			return
		}
	}
}

// retry reports whether the error of the last attempt proves that nothing was executed, so that another
// attempt may follow. It then clears the error, unless the request is invalid as a large one too.
func (c *call) retry() bool {
	if c.err == nil {
		return false
	}
	if c.mayGrow() {
		c.grow()
		return true
	}
	if txn.IsBehindLarge(c.err) {
		return c.outlastLarge()
	}
	if c.caller.NeedsPermit && replica.IsRevoked(c.err) { // the next attempt gets a new permit
		c.err = &peer.NotExecuted{Cause: c.err}
	}
	if !c.route.Again(c.err) {
		return false
	}
	c.err = nil
	return true
}

// await waits for the end of the current attempt, if there is one.
func (c *call) await() {
	switch c.state {
	case runningLocally:
		if c.step != nil && c.step.Large {
			c.caller.Task.Leave() // to encode megabytes of values
			defer c.caller.Task.Return()
		}
		c.replies, c.err = c.local.Finish()
	case runningRemotely:
		c.replies, c.err = c.receive()
	case idle:
	}
	c.state = idle
}

// finish waits for the answer, and repeats the request while it was certainly not executed.
func (c *call) finish() ([]message.Reply, error) {
	for {
		c.await()
		if !c.retry() {
			return c.answer()
		}
		c.begin()
	}
}

// answer returns the result of a request that has ended, and counts it in the metrics.
func (c *call) answer() ([]message.Reply, error) {
	if c.err != nil && notExecuted(c.err) {
		c.err = api.Errorf(api.CodeUnavailable, "the primary changed or did not answer, and the request was not executed: %v", c.err)
	}
	if c.err != nil && command.Outgrown(c.err) {
		c.err = c.explainLimit(c.err)
	}
	if c.step == nil && (c.err == nil || !IsRepeatAsLarge(c.err)) {
		c.caller.Grown = c.request.Large
		took := time.Since(c.start)
		c.caller.Answered = c.start.Add(took)
		c.router.observe(c.request.Label, c.partition, c.caller.Forwarded, took, c.outcome())
		c.countRead(&c.request)
		c.reportRefusal(&c.request, c.err)
	}
	return c.replies, c.err
}

func notExecuted(err error) bool {
	return errors.Is(err, engine.ErrNotServing) || errors.As(err, new(*peer.NotExecuted))
}

// outcome returns the error under which the metrics count the request, or nil for a success. They
// count a get of the HTTP API that finds no value as [api.ErrNotFound].
func (c *call) outcome() error {
	if c.err != nil {
		return c.err
	}
	isGet := c.request.Operations && c.request.Label == string(api.OpGet)
	if isGet && !c.replies[0].Result.Found {
		return api.ErrNotFound
	}
	return nil
}

// release drops the references to the request, so that an idle caller keeps no large value alive.
func (c *call) release() {
	c.request = command.Request{}
	c.plan = command.Plan{}
	c.oneKey[0] = nil
	c.local = replica.Attempt{}
	c.remote = forwarded{}
}
