package node

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/stream"
)

const (
	// forwardTimeout covers all timeouts on the other node, with a margin.
	forwardTimeout = engine.RouteTimeout + commitTimeout + 2*time.Second
	// readTimeout is how long a read waits for one node. After that it is
	// retried, perhaps with another primary.
	readTimeout = time.Second
)

// forwarded is an attempt to execute a request on another node.
type forwarded struct {
	// call is set while the attempt is under way.
	call     *stream.Call
	deadline time.Time
	// commands is the number of replies, and size their memory once the request is placed.
	commands, size int
}

// forward sends the request to the primary at the end of the round.
func (c *call) forward() error {
	request := c.request.Request
	if c.step != nil {
		request = c.step.Message()
	}
	by, there := c.by, forwarded{call: new(stream.Call), deadline: c.deadline, commands: len(request.Commands)}
	now := time.Now()
	if limit := now.Add(readTimeout); c.isQuick() && limit.Before(there.deadline) {
		there.deadline = limit
	}
	conn, err := c.router.streams.Get(c.route.Primary.IP)
	if err == nil {
		err = conn.Send(there.call, request, stream.Options{Timeout: there.deadline.Sub(now), NoForward: true, Pipelined: c.pipelined}, by.Task)
	}
	if err != nil {
		return &engine.NotExecuted{Cause: err}
	}
	if c.there = there; c.pipelined && !slices.Contains(by.streams, conn) {
		by.streams = append(by.streams, conn)
	}
	by.Task.Defer(conn)
	return nil
}

// isQuick reports whether the request should be repeated if it takes longer than readTimeout.
func (c *call) isQuick() bool {
	if c.step != nil {
		return !c.step.Kind.Waits() && len(c.request.Keys) <= manyKeys
	}
	return !c.request.Writes && !c.coordinated && len(c.request.Keys) <= manyKeys
}

// sleep waits for news of a forwarded request. It returns false if the time is up. A deposed primary
// may never answer, so the time ends soon after the next epoch has begun.
func (c *call) sleep() bool {
	if c.router.node.Map().Partitions[c.part].Epoch > c.route.Partition.Epoch && time.Until(c.there.deadline) > engine.DeposedGrace {
		c.there.deadline = time.Now().Add(engine.DeposedGrace)
	}
	return c.by.sleep(c.there.deadline)
}

// awaitPlace reports whether the primary has placed the request without answering it yet.
func (c *call) awaitPlace() (placed bool) {
	for !c.there.call.Done() {
		if c.there.size, placed = c.there.call.Placed(); placed || !c.sleep() {
			break
		}
	}
	return placed
}

// receive waits for the answer of the primary.
func (c *call) receive() (replies []message.Reply, err error) {
	for !c.there.call.Done() && c.sleep() {
	}
	if c.there.call.Done() {
		replies, err = c.there.call.Answer(c.there.commands)
	} else {
		c.there.call.Abandon()
		err = stream.ErrLost
	}
	switch {
	case err == nil:
		return replies, nil
	case errors.Is(err, stream.ErrLost):
		return nil, errNoAnswer(c.route.Primary.IP, c.request.Writes && c.step == nil)
	default:
		return nil, refusal(err)
	}
}

// errNoAnswer returns the error for a request that may have reached the primary.
func errNoAnswer(addr string, writes bool) error {
	if writes {
		return api.Errorf(api.CodeOutcomeUnknown, "the primary at %s did not answer; the write may or may not have been executed", addr)
	}
	return &engine.NotExecuted{Cause: fmt.Errorf("the primary at %s did not answer", addr)}
}

// refusal marks the errors of another node after which a request should be repeated.
func refusal(err error) error {
	if errors.Is(err, api.ErrNotPrimary) || errors.Is(err, api.ErrUnavailable) {
		return &engine.NotExecuted{Cause: err}
	}
	return err
}
