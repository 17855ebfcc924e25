package route

import (
	"errors"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// A pipeline is a sequence of requests that take effect in order. Each one starts when the one
// before has its place in a log, so they share the writes to the disks. From then on, all reads of
// that request's keys wait for it.

// Placed is a request of a pipeline.
type Placed interface {
	// Done reports whether Wait would return at once.
	Done() bool
	// Size returns the memory of the answer.
	Size() int
	// Wait returns the answer. It is called once. Until [Router.EndPipeline], that can take longer.
	Wait() ([]message.Reply, error)
}

// Place is like [Router.Do], but returns as soon as the request has its place in the log, or has
// ended. It is never repeated after that, because it would overtake later requests. The arguments
// must not change before Wait has returned, but their lists may.
func (rt *Router) Place(caller *Caller, request message.Request) Placed {
	c := new(call)
	c.open(rt, caller, request, caller.Elsewhere)
	c.pipelined = !c.coordinated
	waits := !c.followsOutage()
	if !waits {
		c.setRoute(c.start) // one attempt
	}
	for {
		c.begin()
		if c.place() {
			return c
		}
		c.await()
		if !c.retry() {
			break
		}
	}
	if waits && c.err != nil {
		c.noteOutage()
	}
	return c
}

// outageMemory is how long a pipeline does not wait again for a primary that it has given up on.
// Each of its requests would otherwise delay those for the other nodes by a whole timeout.
const outageMemory = time.Second

// outage is such a primary. Its ID is empty for the partitions without one.
type outage struct {
	primary string
	until   time.Time
}

// followsOutage reports whether the request goes to a primary that its caller has just given up on.
func (c *call) followsOutage() bool {
	last := c.caller.outage
	return c.err == nil && c.start.Before(last.until) && c.router.cluster.Map().Partitions[c.partition].Primary == last.primary
}

// noteOutage records the primary of a request that has failed, if it has waited in vain.
func (c *call) noteOutage() {
	now := time.Now()
	waited := now.Sub(c.start) >= c.deadline.Sub(c.start)/2
	if waited && c.route.Partition != nil && errors.Is(c.err, api.ErrUnavailable) {
		c.caller.outage = outage{primary: c.route.Partition.Primary, until: now.Add(outageMemory)}
	}
}

// place waits until the current attempt has its place. It returns false if the attempt has ended,
// or may still fail so that it should be repeated.
func (c *call) place() bool {
	switch c.state {
	case runningRemotely:
		return c.awaitPlace()
	case runningLocally:
		if !c.local.Result().IsRead() {
			c.caller.localWrites = append(c.caller.localWrites, c)
		}
		return c.local.Place()
	default:
		return false
	}
}

func (c *call) Done() bool {
	return c.state == idle || c.state == runningLocally && !c.local.AwaitsCommit()
}

func (c *call) Size() int {
	switch c.state {
	case runningLocally:
		replies, _ := c.local.Result().Answer()
		return message.Size(replies...)
	case runningRemotely:
		return c.remote.size
	default:
		return message.Size(c.replies...)
	}
}

func (c *call) Wait() ([]message.Reply, error) {
	c.await()
	return c.answer()
}

// awaitLocalWrites waits until the caller's pipelined writes on this node survive its crash, before a
// later write leaves the node. The node could otherwise lose the earlier writes and not the later one,
// and the client would get no error for them.
func (c *call) awaitLocalWrites() {
	if c.plan.Writes {
		c.router.awaitLocalWrites(c.caller)
	}
}

func (rt *Router) awaitLocalWrites(caller *Caller) {
	for {
		caller.localWrites = slices.DeleteFunc(caller.localWrites, (*call).survivesCrash)
		if len(caller.localWrites) == 0 {
			return
		}
		oldest := caller.localWrites[0]
		rt.engine.SendEntries()
		if len(oldest.route.Partition.InSync) < 2 { // no other replica can receive it, so it needs the disk
			rt.replicas.FlushPipelines(caller.Task)
		}
		if !caller.sleep(oldest.local.Deadline()) {
			for _, earlier := range caller.localWrites {
				earlier.await()
			}
		}
	}
}

// survivesCrash reports whether a write on this node has ended, or survives a crash of the node.
func (c *call) survivesCrash() bool { return c.state == idle || c.local.Received() }

// EndPipeline tells the primaries that no more requests follow for now, so that they write their logs.
func (rt *Router) EndPipeline(caller *Caller) {
	rt.replicas.FlushPipelines(caller.Task)
	for _, conn := range caller.streams {
		conn.EndPipeline()
		caller.Task.Defer(conn)
	}
	caller.streams = nil
	caller.localWrites = nil
}

// Ended is a request of a pipeline that has its answer. It implements [Placed].
type Ended Answer

// Done is always true.
func (Ended) Done() bool { return true }

// Size returns the memory of the replies.
func (e Ended) Size() int { return message.Size(e.Replies...) }

// Wait returns the answer.
func (e Ended) Wait() ([]message.Reply, error) { return e.Replies, e.Err }
