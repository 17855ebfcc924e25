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
)

// This file sends the steps of package txn.

var errOnePartition = api.Errorf(api.CodeBadRequest, "commands: the keys are in different partitions, and the cluster does not use protocol %d yet: "+
	"finish the upgrade of all nodes, or use the same {tag} in all keys", protocol.Transactions)

// coordinate executes a request on the primary of its home, and waits for the result.
func (c *call) coordinate(home *replica.Replica) error {
	c.awaitLocalWrites()
	table, err := home.Transactions(c.caller.Task)
	if err != nil {
		return err
	}
	if err := home.Admit(&c.plan); err != nil {
		return err
	}
	if len(c.plan.Keys) > replica.ManyKeys {
		c.caller.Task.Leave()
		defer c.caller.Task.Return()
	}

	sender, _ := stepSenders.Get().(*stepSender)
	*sender = stepSender{router: c.router, caller: c.caller, deadline: c.deadline, home: home}
	defer func() {
		*sender = stepSender{}
		stepSenders.Put(sender)
	}()
	partitionOf := func(key []byte) uint32 {
		partition, _ := c.router.Partition(key) // the node has a map
		return uint32(partition)
	}
	c.replies, err = table.Coordinate(sender, &c.plan, partitionOf, c.caller.Early)
	return err
}

// stepSender implements [txn.Cluster]. Each step is a call, like the request of a client.
type stepSender struct {
	router   *Router
	caller   *Caller
	deadline time.Time
	// home executes the local steps.
	home *replica.Replica
	// uncancelled sends the steps that must go on if the client disconnects.
	uncancelled Caller
	// oneCall is the memory for a single step.
	oneCall [1]call
}

var stepSenders = sync.Pool{New: func() any { return new(stepSender) }}

func (s *stepSender) Do(steps ...*txn.Step) {
	calls := s.oneCall[:]
	if len(steps) > 1 {
		calls = make([]call, len(steps))
	}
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
}

func (s *stepSender) begin(c *call, step *txn.Step, now time.Time) {
	*c = call{
		router:    s.router,
		caller:    s.caller,
		step:      step,
		start:     now,
		deadline:  s.deadline,
		partition: int(step.Partition),
	}
	if step.Kind == txn.Finish || step.Kind == txn.Resume {
		s.uncancelled = Caller{Context: s.router.running, Task: s.caller.Task}
		c.caller = &s.uncancelled
		c.deadline = now.Add(readTimeout)
	}
	if step.Kind.Local() {
		c.err = c.startLocally(s.home)
		return
	}

	c.plan = *step.Plan
	patience := min(engine.RouteTimeout, c.deadline.Sub(now))
	if step.Kind.Optional() {
		patience = 0 // one attempt
	}
	c.setRoute(now.Add(patience))
	c.begin()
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
