package node

import (
	"slices"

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
func (rt *Router) Place(by *Caller, r message.Request) Placed {
	c := new(call)
	c.open(rt, by, r, by.Elsewhere)
	c.pipelined = !c.coordinated
	for c.begin(); !c.placed(); c.begin() {
		if c.await(); !c.again() {
			break
		}
	}
	return c
}

// placed waits until the current attempt has its place. It returns false if the attempt may still
// fail so that it should be repeated.
func (c *call) placed() bool {
	switch {
	case c.there.call != nil:
		return c.awaitPlace()
	case c.here.replica == nil || c.here.IsRead() && !c.here.leased:
		return false
	case !c.here.IsRead():
		c.by.placedHere = append(c.by.placedHere, c)
	}
	c.here.replica.pending.Placed(c.here.After)
	return true
}

func (c *call) Done() bool { return c.here.done == nil && c.there.call == nil }

func (c *call) Size() int {
	replies, _ := c.here.Answer()
	return message.Size(replies...) + message.Size(c.replies...) + c.there.size
}

func (c *call) Wait() ([]message.Reply, error) {
	c.await()
	return c.end()
}

// awaitPlacedHere waits until the caller's pipelined writes on this node survive its crash, before a
// later write leaves the node. The node could otherwise lose the earlier writes and not the later one,
// and the client would get no error for them.
func (c *call) awaitPlacedHere() {
	by := c.by
	for c.request.Writes {
		if by.placedHere = slices.DeleteFunc(by.placedHere, (*call).received); len(by.placedHere) == 0 {
			return
		}
		first := by.placedHere[0]
		c.router.node.SendEntries()
		if len(first.route.Partition.InSync) < 2 {
			c.router.node.outbox.hurry(by.Task)
		}
		if !by.sleep(first.here.deadline) {
			for _, earlier := range by.placedHere {
				earlier.await()
			}
		}
	}
}

// received reports whether a write on this node has ended, or survives a crash of the node.
func (c *call) received() bool {
	x := &c.here
	return x.done == nil || len(x.done) > 0 || x.replica.Received(x.epoch, x.After, c.by.Task.Wake)
}

// EndPipeline tells the primaries that no more requests follow for now, so that they write their logs.
func (rt *Router) EndPipeline(by *Caller) {
	rt.node.outbox.hurry(by.Task)
	for _, conn := range by.streams {
		conn.EndPipeline()
		by.Task.Defer(conn)
	}
	by.streams, by.placedHere = nil, nil
}
