package route

import (
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
)

// A coordinator asks other partitions for locks, keys and writes in steps: see [txn.Step]. This file takes
// each step to its primary.

const (
	// groupPatience is how long a group of requests waits for its keys at first. After that, the requests
	// that need the slow partition go on without the others: see [txn.Group.Patient]. So a partition
	// without a primary fails only the requests that have keys in it.
	groupPatience = time.Second
	// routePatience is how long a step looks for a primary while [groupPatience] limits its group. That is
	// enough for a planned change of the primary, and to open a connection, but not for a failover.
	routePatience = 250 * time.Millisecond
)

// stepSender sends the steps of one coordinator, and implements [txn.Cluster]. Each step becomes a [stepCall],
// so it finds its primary in the same way as the request of a client.
type stepSender struct {
	router   *Router
	caller   *Caller
	deadline time.Time
	// coordinator is the primary of the coordinator partition. It executes the steps that are [txn.Kind.Local].
	coordinator *replica.Replica
	// keysDeadline, if set, is an earlier deadline for the steps that lock or read keys: see [groupPatience].
	keysDeadline time.Time
	// uncancelled is the caller of the steps that must go on if the client disconnects, such as those that
	// release locks. Its context ends only when the router is closed.
	uncancelled Caller
	// followers serves the steps that only read, if it can.
	followers followerReads
	// pages limits the time for the steps that fetch pages.
	pages pageTimer
	// behindLarge limits the time for locks that a large request holds.
	behindLarge largeWait
	// prefetchedAt is when the last [txn.Prefetch] has ended, after which the commands run again.
	prefetchedAt time.Time
	// sentRPC is set once a step was sent to another node.
	sentRPC bool
	// calls is the memory for the steps that are in flight.
	calls []stepCall
}

var stepSenders = sync.Pool{New: func() any { return new(stepSender) }}

// keptCalls limits the memory of a sender in the pool: it keeps at most this many calls.
const keptCalls = 256

// newSender returns a sender for the primary of a coordinator partition. The caller closes it.
func (rt *Router) newSender(caller *Caller, coordinator *replica.Replica, deadline time.Time) *stepSender {
	s, _ := stepSenders.Get().(*stepSender)
	s.router = rt
	s.caller = caller
	s.coordinator = coordinator
	s.deadline = deadline
	s.uncancelled = Caller{Context: rt.running}
	return s
}

// close lets another transaction use the sender. The caller skips it after a panic, which may
// leave calls in use.
func (s *stepSender) close() {
	s.followers.close()
	calls := s.calls
	if cap(calls) > keptCalls {
		calls = nil
	}
	*s = stepSender{calls: calls}
	stepSenders.Put(s)
}

// limitPatience makes the steps that lock or read keys give up after [groupPatience].
func (s *stepSender) limitPatience() { s.keysDeadline = s.patienceFrom(time.Now()) }

// patienceFrom returns the time at which a step with limited patience gives up. It leaves at least half of
// the remaining time for the next try.
func (s *stepSender) patienceFrom(now time.Time) time.Time {
	return now.Add(min(groupPatience, s.deadline.Sub(now)/2))
}

func (s *stepSender) PartitionOf(key []byte) uint32 { return s.router.partitionOf(key) }

func (s *stepSender) Do(steps ...*txn.Step) {
	memory := s.calls
	s.calls = nil // the evaluation of a step may call Do again, to fetch pages
	if len(steps) > len(memory) {
		memory = make([]stepCall, len(steps))
	}
	calls := memory[:len(steps)]
	now := time.Now()
	for i, step := range steps {
		s.begin(&calls[i], step, now)
	}
	for i, step := range steps {
		c := &calls[i]
		switch {
		case c.readLocally: // the response is in the step
		case step.Kind.Local():
			c.complete()
			step.Answered(c.replies, c.err)
		default:
			c.complete()
			step.Answered(c.respond())
		}
		s.sentRPC = s.sentRPC || c.sentRPC
		s.behindLarge.observe(step)
		if step.Kind == txn.Prefetch {
			s.prefetchedAt = time.Now()
		}
	}
	clear(calls)
	s.calls = memory
}

// begin starts the call for one step. The kind of the step decides how long it looks for a primary.
func (s *stepSender) begin(c *stepCall, step *txn.Step, now time.Time) {
	c.router = s.router
	c.caller = s.callerFor(step)
	c.memory = c.caller.Memory
	c.start = now
	c.deadline = s.deadline
	c.lazy = step.Lazy
	c.setStep(step)
	if step.Kind.FetchesPages() {
		c.err = s.pages.admit(now)
	}
	if step.Kind.Locks() {
		c.err = s.behindLarge.admit(now)
	}

	patience := engine.RouteTimeout
	switch {
	case c.err != nil:
		return
	case s.followers.serve(c):
		return
	case step.Kind.Local():
		s.beginLocally(c)
		return
	case releases(step):
		c.deadline = now.Add(readTimeout)
		if step.Large {
			c.deadline = now.Add(replica.CommitTimeout) // it may wait for the storage
		}
		patience = 0 // one attempt
	case !s.keysDeadline.IsZero() && (step.Kind.FetchesPages() || step.Kind == txn.TryLock):
		// These steps wait for no key, and each gets a deadline of its own instead of sharing keysDeadline. A
		// large collection may need many fetches. A TryLock that is abandoned early leaves an intent behind,
		// which blocks the next attempt.
		c.deadline = s.patienceFrom(now)
		patience = routePatience
	case !s.keysDeadline.IsZero():
		c.deadline = s.keysDeadline
		patience = routePatience
	case step.Kind.Optional():
		patience = 0
	}
	c.retryUntil(now.Add(min(patience, c.deadline.Sub(now))))
	c.begin()
}

// releases reports whether a step frees what other requests wait for.
func releases(step *txn.Step) bool { return step.Kind == txn.Finish || step.Kind == txn.Resume }

// callerFor returns the caller whose context may cancel a step.
func (s *stepSender) callerFor(step *txn.Step) *Caller {
	if !releases(step) {
		return s.caller
	}
	s.uncancelled.Task = s.caller.Task
	return &s.uncancelled
}

// beginLocally begins a step that is [txn.Kind.Local]. It runs on the replica that coordinates or not at
// all, so it needs no search for a primary.
func (s *stepSender) beginLocally(c *stepCall) {
	plan := &c.step.Plan
	c.scripts = coordinatorScripts{scriptHost: scriptHost{&c.call}, sender: s}
	plan.Host.Scripts = &c.scripts
	plan.Host.OnFollowers = s.followers.used
	// A group that only reads may find keys of this partition locked. It waits for them no longer than for
	// those of other partitions.
	readsGroup := c.step.Kind == txn.Decide && !plan.Writes && !isLone(plan)
	if readsGroup && !s.keysDeadline.IsZero() {
		c.deadline = s.keysDeadline
	}
	c.err = c.executeOn(s.coordinator)
}

// isLone reports whether a plan evaluates a group that is [command.Group.Lone].
func isLone(plan *command.Plan) bool {
	group, ok := plan.Work.(*command.Group)
	return ok && group.Lone()
}
