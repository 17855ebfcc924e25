package route

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/peer"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/primary"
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
	c.open(rt, caller, request, caller.Elsewhere)
	c.begin()
	return c.finish()
}

// state says where the current attempt of a call is.
type state int

const (
	// idle: no attempt is under way. The last one has ended with the call's replies or error.
	idle state = iota
	runningLocally
	runningRemotely
)

// call is a request on its way to a primary. It makes one attempt after the other.
//
// Invariant: another attempt begins only if the error of the last one proves that nothing was
// executed. So a request takes effect at most once.
type call struct {
	router *Router
	caller *Caller
	// request is what a client has sent. It is empty for a step.
	request command.Request
	// step is set for a step of a transaction.
	step *txn.Step
	// plan is what the primary evaluates: the request or the step.
	plan command.Plan
	// coordinated is set for a request that needs such steps.
	coordinated bool
	// pipelined is set if the caller goes on when the request has its place in the log.
	pipelined       bool
	elsewhere       Elsewhere
	start, deadline time.Time
	// partition is the one whose primary executes the request, or -1 if the request is invalid.
	partition int
	route     engine.Route

	state   state
	local   replica.Attempt
	remote  forwarded
	replies []message.Reply
	err     error

	// Most requests have one key and one reply.
	oneKey   [1][]byte
	oneReply [1]message.Reply
}

// open checks a request and finds its partition. It leaves any error in c.err.
func (c *call) open(rt *Router, caller *Caller, request message.Request, elsewhere Elsewhere) {
	*c = call{router: rt, caller: caller, elsewhere: elsewhere, start: time.Now(), partition: -1}
	c.deadline = caller.deadline(c.start)
	request.Database = cmp.Or(request.Database, caller.Database)
	c.err = c.parse(request)
	c.plan.Host.Scripts = (*scripts)(c)
	c.setRoute(c.deadline)
}

func (c *call) parse(request message.Request) error {
	var err error
	if c.caller.Forwarded && txn.IsStep(request) {
		err = c.parseStep(request)
	} else {
		err = c.parseCommands(request)
	}
	switch {
	case err != nil:
		return err
	case c.request.OtherDatabases && c.router.cluster.Map().Protocol < protocol.Databases:
		return command.ErrOnlyDatabase0
	case c.caller.Context.Err() != nil:
		return primary.ErrLate(c.partition)
	default:
		return nil
	}
}

// parseCommands checks the commands and the caller's rights. It chooses the partition, which is the
// home if the request is a transaction.
func (c *call) parseCommands(request message.Request) error {
	c.request.Keys = c.oneKey[:0]
	if err := c.request.Parse(request, c.caller.Rights); err != nil {
		return err
	}
	c.plan = c.request.Plan()
	m := c.router.cluster.Map()
	if m == nil { // a request may have no key that would report this
		return ErrNoMap(c.router.cluster)
	}

	highest := 0
	several := false
	for i, key := range c.plan.Keys {
		partition, err := c.router.Partition(key)
		if err != nil {
			return err
		}
		if i > 0 && partition != highest {
			several = true
		}
		highest = max(highest, partition)
	}
	if several && c.request.Calls {
		return api.Errorf(api.CodeBadRequest, "commands: the keys of a call must have the same {tag}")
	}
	if several && m.Protocol < protocol.Transactions {
		return errOnePartition
	}

	c.plan.Host.BeforeCollections = m.Protocol < protocol.Collections
	// The node that has forwarded the request may have a newer map.
	if c.plan.Host.BeforeCollections && !c.caller.Forwarded && c.request.NeedsCollections() {
		return command.ErrBeforeCollections
	}

	c.partition = highest
	c.coordinated = several || c.request.Reserves
	if c.elsewhere == Redirect && !inOneSlot(c.plan.Keys) { // a redirection names only one
		c.elsewhere = Forward
	}
	if several {
		c.partition = c.chooseHome(m, highest)
	}
	return nil
}

func inOneSlot(keys [][]byte) bool {
	for i := 1; i < len(keys); i++ {
		if clusterkit.Slot(string(keys[i])) != clusterkit.Slot(string(keys[0])) {
			return false
		}
	}
	return len(keys) > 0
}

// setRoute prepares the search for the primary, which gives up at the deadline.
func (c *call) setRoute(deadline time.Time) {
	c.route = c.router.engine.Route(c.caller.Context, c.partition)
	c.route.Deadline = deadline
	c.route.Task = c.caller.Task
}

// begin makes attempts until one is under way, or the request has ended.
func (c *call) begin() {
	for c.err == nil {
		if !c.route.Next() {
			c.err = unavailable(c.route.Err())
			return
		}
		c.err = c.attempt()
		if !c.retry() {
			return
		}
	}
}

// attempt takes the request to the primary that the route has found.
func (c *call) attempt() error {
	isLocal := c.route.Replica != nil
	target := c.route.Primary
	if isLocal && c.elsewhere == Redirect {
		if likely := c.router.engine.LikelyPrimary(c.router.cluster.Map(), c.route.Partition); likely != nil && likely.ID != target.ID {
			return ErrNotPrimary(likely)
		}
	}
	c.setPermit(target.ID)
	switch {
	case isLocal && c.coordinated:
		return c.coordinate(replica.Of(c.route.Replica))
	case isLocal:
		return c.startLocally(replica.Of(c.route.Replica))
	case c.elsewhere == Redirect && !target.Alive:
		return &peer.NotExecuted{Cause: fmt.Errorf("%s is down, and no other node has taken over", target.ID)}
	case c.elsewhere != Forward:
		return ErrNotPrimary(target)
	case target.Protocol < protocol.BinaryConns:
		return c.forwardToOld()
	default:
		return c.forward()
	}
}

// startLocally begins the write procedure on a replica of this node.
func (c *call) startLocally(r *replica.Replica) error {
	if c.request.Calls {
		c.plan.Host.Methods = c.methods()
		defer func() { c.plan.Host.Methods = nil }() // the next attempt may go to another node
	}
	job := replica.Job{
		Context:   c.caller.Context,
		Deadline:  c.deadline,
		Task:      c.caller.Task,
		Plan:      &c.plan,
		Step:      c.step,
		Pipelined: c.pipelined,
		Replies:   c.oneReply[:0],
	}
	if c.step != nil {
		job.Plan = &c.step.Plan
		if len(job.Plan.Keys) > 0 && c.router.cluster.Map().Protocol >= protocol.Groups {
			c.step.DayOffset = new(c.router.replicas.Clock().DayOffset())
		}
		job.Replies = nil // the replies of a transaction outlive the calls for its steps
	}
	if err := c.local.Start(r, job); err != nil {
		return err
	}
	c.state = runningLocally
	return nil
}

// retry reports whether the attempt has failed so that another one can follow. It then forgets the error.
func (c *call) retry() bool {
	if c.caller.NeedsPermit && replica.IsRevoked(c.err) { // the next attempt gets a new permit
		c.err = &peer.NotExecuted{Cause: c.err}
	}
	if c.err == nil || !c.route.Again(c.err) {
		return false
	}
	c.err = nil
	return true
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

// answer counts a request that has ended, and returns its result.
func (c *call) answer() ([]message.Reply, error) {
	if c.err != nil && notExecuted(c.err) {
		c.err = api.Errorf(api.CodeUnavailable, "the primary changed or did not answer, and the request was not executed: %v", c.err)
	}
	if c.step == nil {
		took := time.Since(c.start)
		c.caller.Answered = c.start.Add(took)
		c.router.observe(c.request.Label, c.partition, c.caller.Forwarded, took, c.outcome())
	}
	return c.replies, c.err
}

func notExecuted(err error) bool {
	return errors.Is(err, engine.ErrNotServing) || errors.As(err, new(*peer.NotExecuted))
}

// outcome returns the error under which the request is counted. That includes a get without a value.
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
