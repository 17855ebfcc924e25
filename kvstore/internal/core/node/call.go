package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/stream"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

// Elsewhere says what happens to a request whose primary is another node.
type Elsewhere int

// The choices. The last two return [api.ErrNotPrimary].
const (
	// Forward sends the request to the primary.
	Forward Elsewhere = iota
	// Refuse names the primary.
	Refuse
	// Redirect is like Refuse, but waits until that primary is alive.
	Redirect
)

// Caller is the sender of requests. Only its task uses it, and may change the exported fields
// between requests.
type Caller struct {
	Context context.Context
	Task    *task.Task
	// Timeout limits each request. 0 leaves that to the context and to the limits of the node.
	Timeout   time.Duration
	Elsewhere Elsewhere
	// Forwarded is set if the caller is another node, which counts the request for its client.
	Forwarded bool
	// Rights are nil if the caller may do everything.
	Rights command.Rights
	// Early, if set, may get the answer to a transaction while its last writes are under way.
	// [Router.Do] returns the same answer afterwards.
	Early func([]message.Reply, error)
	// Database is the database of the requests that name none.
	Database int

	// call is the memory for [Router.Do].
	call call
	// streams have pipelined requests since the last [Router.EndPipeline]. placedHere are the
	// pipelined writes on this node that may not be committed.
	streams    []*stream.Conn
	placedHere []*call
}

// lookAround is how often a waiting request looks at its context and at the map.
const lookAround = 100 * time.Millisecond

// sleep waits for the next event. It returns false at once if the time is up.
func (by *Caller) sleep(deadline time.Time) bool {
	left := time.Until(deadline)
	if left <= 0 || by.Context.Err() != nil {
		return false
	}
	by.Task.Sleep(deadline.Add(min(0, lookAround-left)))
	return true
}

// call is a request on its way to a primary, on this node or another one.
type call struct {
	router  *Router
	by      *Caller
	request command.Plan
	// step is set for a step of a transaction. coordinated is set for a request that needs such steps.
	step        *txn.Step
	coordinated bool
	// pipelined is set if the caller goes on when the request has its place in the log.
	pipelined       bool
	elsewhere       Elsewhere
	start, deadline time.Time
	part            int
	route           engine.Route

	// The current attempt is here or there. If it is neither, it has ended with replies or err.
	here    execution
	there   forwarded
	replies []message.Reply
	err     error

	// Most requests have one key and one reply.
	key   [1][]byte
	reply [1]message.Reply
}

// Do executes a request atomically, on keys of any partitions, and waits for a failover if
// necessary. The result is strictly serializable. The error is of package api. The replies are valid until the
// caller's next request.
func (rt *Router) Do(by *Caller, r message.Request) ([]message.Reply, error) {
	c := &by.call
	defer func() { c.request, c.key, c.here, c.there.call = command.Plan{}, [1][]byte{}, execution{}, nil }()
	c.open(rt, by, r, by.Elsewhere)
	c.begin()
	return c.finish()
}

// open checks a request and finds its partition.
func (c *call) open(rt *Router, by *Caller, r message.Request, elsewhere Elsewhere) {
	*c = call{router: rt, by: by, elsewhere: elsewhere, start: time.Now(), part: -1}
	c.deadline = c.start.Add(cmp.Or(by.Timeout, forwardTimeout))
	if deadline, ok := by.Context.Deadline(); ok && deadline.Before(c.deadline) {
		c.deadline = deadline
	}
	c.request.Keys, r.Database = c.key[:0], cmp.Or(r.Database, by.Database)
	if by.Forwarded && txn.IsStep(r) {
		c.part, c.err = c.parseStep(r)
	} else if c.err = c.request.Parse(r, by.Rights); c.err == nil {
		c.part, c.err = c.home()
	}
	if c.err == nil && c.request.OtherDatabases && rt.node.Map().Protocol < protocol.Databases {
		c.err = command.ErrOnlyDatabase0
	}
	c.request.Scripts = (*scripts)(c)
	if c.err == nil && by.Context.Err() != nil {
		c.err = errLate(c.part)
	}
	c.route = rt.node.Route(by.Context, c.part)
	c.route.Deadline, c.route.Task = c.deadline, by.Task
}

func errLate(part int) error {
	return api.Errorf(api.CodeUnavailable, "partition-%d: the request timed out before it could start, and was not executed", part)
}

// begin makes attempts until one is under way, or the request has ended.
func (c *call) begin() {
	for route := &c.route; c.err == nil; c.again() {
		switch {
		case !route.Next():
			c.err = unavailable(route.Err())
			return
		case route.Replica != nil && c.coordinated:
			c.awaitPlacedHere()
			c.replies, c.err = c.coordinate(own(route.Replica))
		case route.Replica != nil:
			c.here.step = c.step
			c.err = c.here.begin(own(route.Replica), c.by, &c.request, c.deadline, c.pipelined, c.reply[:0])
		case c.elsewhere == Redirect && !route.Primary.Alive:
			c.err = &engine.NotExecuted{Cause: fmt.Errorf("%s is down, and no other node has taken over", route.Primary.ID)}
		case c.elsewhere != Forward:
			c.err = notPrimary(route.Primary)
		case route.Primary.Protocol < protocol.Streams:
			c.awaitPlacedHere()
			c.replies, c.err = c.forwardToOld()
		default:
			c.awaitPlacedHere()
			c.err = c.forward()
		}
		if c.err == nil {
			return
		}
	}
}

// again reports whether the attempt has failed so that another one can follow, and forgets it if so.
func (c *call) again() bool {
	if c.err == nil || !c.route.Again(c.err) {
		return false
	}
	c.err = nil
	return true
}

// await waits for the end of the current attempt, if there is one.
func (c *call) await() {
	switch {
	case c.here.replica != nil:
		c.replies, c.err = c.here.finish(c.by)
	case c.there.call != nil:
		c.replies, c.err = c.receive()
	}
	c.here, c.there = execution{}, forwarded{}
}

// finish waits for the answer, and repeats the request while it was certainly not executed.
func (c *call) finish() ([]message.Reply, error) {
	for c.await(); c.again(); c.await() {
		c.begin()
	}
	return c.end()
}

// end counts the request, and returns its answer.
func (c *call) end() ([]message.Reply, error) {
	if c.err != nil && (errors.Is(c.err, engine.ErrNotServing) || errors.As(c.err, new(*engine.NotExecuted))) {
		c.err = api.Errorf(api.CodeUnavailable, "the primary changed or did not answer, and the request was not executed: %v", c.err)
	}
	if c.step != nil {
		return c.replies, c.err
	}
	counted := c.err
	if counted == nil && c.request.Operations && c.request.Label == string(api.OpGet) && !c.replies[0].Result.Found {
		counted = api.ErrNotFound
	}
	c.router.node.observe(c.request.Label, c.part, c.by.Forwarded, c.start, counted)
	return c.replies, c.err
}

// home returns the highest partition of the keys. Its primary executes the request.
func (c *call) home() (home int, err error) {
	m := c.router.node.Map()
	if m == nil { // a script may have no key that would report this
		return -1, ErrNoMap(c.router.node.cluster)
	}
	several := false
	for i, key := range c.request.Keys {
		part, err := c.router.Partition(key)
		if err != nil {
			return -1, err
		}
		home, several = max(home, part), several || i > 0 && part != home
	}
	switch c.coordinated = several || c.request.Reserves; {
	case several && c.request.Calls:
		return -1, api.Errorf(api.CodeBadRequest, "commands: the keys of a call must have the same {tag}")
	case several && m.Protocol < protocol.Transactions:
		return -1, errOnePartition
	case c.elsewhere == Redirect && !inOneSlot(c.request.Keys): // MOVED names only one
		c.elsewhere = Forward
	}
	return home, nil
}

func inOneSlot(keys [][]byte) bool {
	return len(keys) < 2 || !slices.ContainsFunc(keys[1:], func(key []byte) bool { return clusterkit.Slot(string(key)) != clusterkit.Slot(string(keys[0])) })
}
