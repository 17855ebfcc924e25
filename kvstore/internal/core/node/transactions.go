package node

import (
	"context"
	"crypto/rand"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

// This file sends the steps of package txn: for coordinators, for recovery, and for backups.

var errOnePartition = api.Errorf(api.CodeBadRequest, "commands: the keys are in different partitions, and the cluster does not use protocol %d yet: "+
	"finish the upgrade of all nodes, or use the same {tag} in all keys", protocol.Transactions)

// coordinate executes a request on the primary of its home.
func (c *call) coordinate(home *replica) ([]message.Reply, error) {
	epoch := home.Serving()
	table, err := home.transactions(c.by.Task, epoch)
	if err == nil {
		err = home.admit(&c.request)
	}
	if err != nil {
		return nil, err
	}
	if len(c.request.Keys) > manyKeys {
		c.by.Task.Leave()
		defer c.by.Task.Return()
	}
	s, _ := coordinators.Get().(*steps)
	s.router, s.by, s.deadline, s.home = c.router, c.by, c.deadline, home
	defer func() {
		*s = steps{}
		coordinators.Put(s)
	}()
	return table.Coordinate(s, &c.request, func(key []byte) uint32 {
		part, _ := c.router.Partition(key) // the node has a map
		return uint32(part)
	}, c.by.Early)
}

// steps implements [txn.Cluster].
type steps struct {
	router   *Router
	by       *Caller
	deadline time.Time
	// home executes the local steps.
	home *replica

	// uncancelled sends the steps that must go on if the client disconnects.
	uncancelled Caller
	// one is the memory for a single step.
	one [1]call
}

var coordinators = sync.Pool{New: func() any { return new(steps) }}

func (s *steps) Do(all ...*txn.Step) {
	calls, now := s.one[:], time.Now()
	if len(all) > 1 {
		calls = make([]call, len(all))
	}
	for i, step := range all {
		c := &calls[i]
		*c = call{router: s.router, by: s.by, step: step, start: now, deadline: s.deadline, part: int(step.Partition)}
		if step.Kind == txn.Finish || step.Kind == txn.Resume {
			s.uncancelled = Caller{Context: s.router.host.running, Task: s.by.Task}
			c.by, c.deadline = &s.uncancelled, now.Add(readTimeout)
		}
		if step.Kind.Local() {
			c.here.step = step
			c.err = c.here.begin(s.home, c.by, step.Plan, c.deadline, false, nil)
			continue
		}
		c.request, c.route = *step.Plan, s.router.node.Route(c.by.Context, c.part)
		c.route.Task, c.route.Deadline = s.by.Task, now
		if !step.Kind.Optional() {
			c.route.Deadline = now.Add(min(engine.RouteTimeout, c.deadline.Sub(now)))
		}
		c.begin()
	}
	for i, step := range all {
		if c := &calls[i]; step.Kind.Local() {
			c.await()
			step.Answered(c.replies, c.err)
		} else {
			step.Answered(c.finish())
		}
	}
}

// parseStep checks a step that another node has sent, and returns its partition.
func (c *call) parseStep(r message.Request) (part int, err error) {
	m := c.router.node.Map()
	if m == nil {
		return -1, ErrNoMap(c.router.node.cluster)
	}
	if c.step, err = txn.ParseStep(r); err != nil {
		return -1, err
	}
	if !c.step.Within(len(m.Partitions)) {
		return -1, api.Errorf(api.CodeBadRequest, "commands: the step names a partition that does not exist")
	}
	c.request = *c.step.Plan
	return int(c.step.Partition), nil
}

// recoverTransactions ticks the tables of this node's primaries, and runs their recovery, until the
// context ends.
func (rt *Router) recoverTransactions(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	ticker := time.NewTicker(txn.TickEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		m := rt.node.Map()
		if m == nil || m.Protocol < protocol.Transactions {
			continue
		}
		for i := range m.Partitions {
			r := rt.node.replica(uint32(i))
			if r == nil || r.Serving() == 0 {
				continue
			}
			if t := r.txns.table.Load(); (t == nil || t.Epoch() != r.Serving() || t.Tick()) && r.txns.recovering.CompareAndSwap(false, true) {
				running.Go(func() {
					defer r.txns.recovering.Store(false)
					rt.recoverPartition(ctx, r)
				})
			}
		}
	}
}

func (rt *Router) recoverPartition(ctx context.Context, r *replica) {
	by := Request{}.caller(ctx)
	defer by.Task.Close()
	table, err := r.transactions(by.Task, r.Serving())
	if err != nil {
		return // requests report that
	}
	r.Lock()
	_, _, err = r.Last(table.Epoch())
	committed := r.Committed()
	r.Unlock()
	if err == nil {
		table.Recover(&steps{router: rt, by: by, deadline: time.Now().Add(readTimeout), home: r}, committed)
	}
}

// BetweenTransactions calls f while no transaction across partitions is partly applied. They wait
// meanwhile, so f must be quick. See [txn.Between] for the result. Without an error from f, the
// error is of package api.
func (rt *Router) BetweenTransactions(ctx context.Context, f func(context.Context) error) (mark string, err error) {
	m := rt.node.Map()
	if m == nil {
		return "", ErrNoMap(rt.node.cluster)
	}
	if m.Protocol < protocol.Transactions {
		return "", api.Errorf(api.CodeBadRequest, "the cluster does not use protocol %d yet, so it has no transactions to pause", protocol.Transactions)
	}
	by := Request{}.caller(ctx)
	defer by.Task.Close()
	s := &steps{router: rt, by: by, deadline: time.Now().Add(engine.RouteTimeout)}
	return txn.Between(s, len(m.Partitions), rand.Text(), func() error { return f(ctx) })
}

// stuckTransactions returns how many transactions have kept keys of this node's primaries locked
// for more than a second.
func (n *Node) stuckTransactions() (count float64) {
	if m := n.Map(); m != nil {
		for i := range m.Partitions {
			if r := n.replica(uint32(i)); r != nil {
				if t := r.txns.table.Load(); t != nil && t.Epoch() == r.Serving() {
					count += float64(t.Stuck())
				}
			}
		}
	}
	return count
}

// transactions is the part of a replica that package txn needs.
type transactions struct {
	// table is that of the last epoch in which the replica has served.
	table      atomic.Pointer[txn.Table]
	loading    sync.Mutex
	recovering atomic.Bool
}

// transactions returns the table of an epoch in which the replica serves. The first call reads it
// from the committed state.
func (r *replica) transactions(by *task.Task, epoch uint64) (*txn.Table, error) {
	if t := r.txns.table.Load(); t != nil && t.Epoch() == epoch {
		return t, nil
	}
	by.Leave()
	defer by.Return()
	r.txns.loading.Lock()
	defer r.txns.loading.Unlock()
	if epoch == 0 || r.Serving() != epoch {
		return nil, engine.ErrNotServing
	}
	if t := r.txns.table.Load(); t != nil && t.Epoch() == epoch {
		return t, nil
	}
	t := txn.NewTable(r.ID(), epoch)
	if err := errors.Join(r.eachCommitted(txn.IntentSpace, t.Load), r.eachCommitted(txn.DecisionSpace, t.Load)); err != nil {
		return nil, api.Errorf(api.CodeUnavailable, "partition-%d: read its transactions: %v", r.ID(), err)
	}
	r.txns.table.Store(t)
	return t, nil
}
