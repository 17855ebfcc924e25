package route

import (
	"context"
	"crypto/rand"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

// This file sends the steps of package txn.

const (
	// groupPatience is how long several requests together wait for their keys. Then each goes on
	// alone, so that a partition without a primary fails only its own.
	groupPatience = time.Second
	// groupScriptTime is how long they may take to evaluate before another script begins.
	groupScriptTime = 100 * time.Millisecond
)

// stepSender implements [txn.Cluster]. Each step is a call, like the request of a client.
type stepSender struct {
	router   *Router
	caller   *Caller
	deadline time.Time
	// home executes the local steps.
	home *replica.Replica
	// keysDeadline is set for several requests together. It replaces the deadline for the steps that
	// fetch their keys, which then wait for no failover.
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

// share prepares the sender for several requests together.
func (s *stepSender) share() {
	s.keysDeadline = time.Now().Add(min(groupPatience, time.Until(s.deadline)/2))
}

// detached returns a caller that no client can cancel.
func (s *stepSender) detached(t *task.Task) *Caller {
	s.uncancelled.Context = s.router.running
	s.uncancelled.Task = t
	return &s.uncancelled
}

func (s *stepSender) PartitionOf(key []byte) uint32 {
	partition, _ := s.router.Partition(key) // the node has a map
	return uint32(partition)
}

func (s *stepSender) Do(steps ...*txn.Step) {
	if len(steps) > len(s.calls) {
		s.calls = make([]call, len(steps))
	}
	calls := s.calls[:len(steps)]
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
}

func (s *stepSender) begin(c *call, step *txn.Step, now time.Time) {
	c.router = s.router
	c.caller = s.caller
	c.plan = *step.Plan
	c.step = step
	c.start = now
	c.deadline = s.deadline
	c.partition = int(step.Partition)

	switch {
	case step.Kind.Local():
		s.beginLocally(c)
		return
	case step.Kind == txn.Finish || step.Kind == txn.Resume:
		c.caller = s.detached(s.caller.Task)
		c.deadline = now.Add(readTimeout)
	case !s.keysDeadline.IsZero():
		c.deadline = s.keysDeadline
	}

	patience := min(engine.RouteTimeout, c.deadline.Sub(now))
	if step.Kind.Optional() || !s.keysDeadline.IsZero() {
		patience = 0 // one attempt
	}
	c.setRoute(now.Add(patience))
	c.begin()
}

// beginLocally begins a step that never leaves the home.
func (s *stepSender) beginLocally(c *call) {
	plan := c.step.Plan
	plan.Scripts = (*scripts)(c)
	if plan.Members != nil {
		plan.Overdue = func() bool { return time.Since(c.start) > groupScriptTime }
	}
	if !plan.Writes && !s.keysDeadline.IsZero() {
		c.deadline = s.keysDeadline
	}
	c.err = c.startLocally(s.home)
}

// parseStep checks a step that another node has sent.
func (c *call) parseStep(request message.Request) error {
	m := c.router.cluster.Map()
	if m == nil {
		return ErrNoMap(c.router.cluster)
	}
	step, err := txn.ParseStep(request)
	if err != nil {
		return err
	}
	c.step = step
	if !step.Within(len(m.Partitions)) {
		return api.Errorf(api.CodeBadRequest, "commands: the step names a partition that does not exist")
	}
	c.plan = *step.Plan
	c.partition = int(step.Partition)
	return nil
}

// BetweenTransactions calls f while no transaction across partitions is partly applied. They wait
// meanwhile, so f must be quick. See [txn.Between] for the result. Without an error from f, the
// error is of package api.
func (rt *Router) BetweenTransactions(ctx context.Context, f func(context.Context) error) (mark string, err error) {
	m := rt.cluster.Map()
	if m == nil {
		return "", ErrNoMap(rt.cluster)
	}
	if m.Protocol < protocol.Transactions {
		return "", api.Errorf(api.CodeBadRequest, "the cluster does not use protocol %d yet, so it has no transactions to pause", protocol.Transactions)
	}
	caller := Client{}.caller(ctx)
	defer caller.Task.Close()
	sender := &stepSender{router: rt, caller: caller, deadline: time.Now().Add(engine.RouteTimeout)}
	return txn.Between(sender, len(m.Partitions), rand.Text(), func() error { return f(ctx) })
}
