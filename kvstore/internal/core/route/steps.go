package route

import (
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/txn"
)

// This file sends the steps of package txn.

const (
	// groupPatience is how long a group waits for its keys at first. Then it is divided, so that a
	// partition without a primary fails only its own requests.
	groupPatience = time.Second
	// routePatience is how long it looks for a primary meanwhile. That covers a hand-over, and the
	// opening of a stream.
	routePatience = 250 * time.Millisecond
)

// stepSender implements [txn.Cluster]. Each step is a call, like the request of a client.
type stepSender struct {
	router   *Router
	caller   *Caller
	deadline time.Time
	// home executes the local steps.
	home *replica.Replica
	// keysDeadline, if set, replaces the deadline for the steps that fetch keys.
	keysDeadline time.Time
	// uncancelled sends the steps that must go on if the client disconnects.
	uncancelled Caller
	// calls is the memory for the steps that are under way.
	calls []call
}

var stepSenders = sync.Pool{New: func() any { return new(stepSender) }}

// keptCalls is how many calls an unused sender keeps room for.
const keptCalls = 256

// newSender returns a sender for the transactions of a home. The caller closes it.
func (rt *Router) newSender(caller *Caller, home *replica.Replica, deadline time.Time) *stepSender {
	s, _ := stepSenders.Get().(*stepSender)
	s.router = rt
	s.caller = caller
	s.home = home
	s.deadline = deadline
	s.uncancelled = Caller{Context: rt.running}
	return s
}

// close lets another transaction use the sender. The caller skips it after a panic, which may
// leave calls in use.
func (s *stepSender) close() {
	calls := s.calls
	if cap(calls) > keptCalls {
		calls = nil
	}
	*s = stepSender{calls: calls}
	stepSenders.Put(s)
}

// limitPatience makes the steps that fetch keys give up early.
func (s *stepSender) limitPatience() { s.keysDeadline = s.patienceFrom(time.Now()) }

// patienceFrom returns the time at which such a step gives up.
func (s *stepSender) patienceFrom(now time.Time) time.Time {
	return now.Add(min(groupPatience, s.deadline.Sub(now)/2))
}

func (s *stepSender) PartitionOf(key []byte) uint32 { return s.router.partitionOf(key) }

func (s *stepSender) Do(steps ...*txn.Step) {
	memory := s.calls
	s.calls = nil // a step may send others
	if len(steps) > len(memory) {
		memory = make([]call, len(steps))
	}
	calls := memory[:len(steps)]
	now := time.Now()
	for i, step := range steps {
		s.begin(&calls[i], step, now)
	}
	for i, step := range steps {
		c := &calls[i]
		if step.Kind.Local() {
			c.await()
			step.Answered(c.replies, c.err)
		} else {
			step.Answered(c.finish())
		}
	}
	clear(calls)
	s.calls = memory
}

func (s *stepSender) begin(c *call, step *txn.Step, now time.Time) {
	c.router = s.router
	c.caller = s.caller
	c.plan = step.Plan
	c.step = step
	c.pipelined = step.Lazy
	c.start = now
	c.deadline = s.deadline
	c.partition = int(step.Partition)

	patience := engine.RouteTimeout
	switch {
	case step.Kind.Local():
		s.beginLocally(c)
		return
	case step.Kind == txn.Finish || step.Kind == txn.Resume:
		s.uncancelled.Task = s.caller.Task
		c.caller = &s.uncancelled
		c.deadline = now.Add(readTimeout)
		patience = 0 // one attempt
	case !s.keysDeadline.IsZero() && step.Kind == txn.Pages: // an evaluation may need many
		c.deadline = s.patienceFrom(now)
		patience = routePatience
	case !s.keysDeadline.IsZero():
		c.deadline = s.keysDeadline
		patience = routePatience
	case step.Kind.Optional():
		patience = 0
	}
	c.setRoute(now.Add(min(patience, c.deadline.Sub(now))))
	c.begin()
}

// beginLocally begins a step that never leaves the home.
func (s *stepSender) beginLocally(c *call) {
	plan := &c.step.Plan
	plan.Host.Scripts = (*scripts)(c)
	// A reader with limited patience also waits no longer for the keys of the home.
	readsGroup := c.step.Kind == txn.Decide && !plan.Writes && !isLone(plan)
	if readsGroup && !s.keysDeadline.IsZero() {
		c.deadline = s.keysDeadline
	}
	c.err = c.startLocally(s.home)
}

// isLone reports whether a plan evaluates a group that is [command.Group.Lone].
func isLone(plan *command.Plan) bool {
	group, ok := plan.Work.(*command.Group)
	return ok && group.Lone()
}
