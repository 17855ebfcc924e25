package sim

import (
	"errors"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file starts the coordinators and the recovery of package txn, as the server does.

// transactions returns the table of the epoch in which the node serves, or nil.
func (n *node) transactions() *txn.Table {
	epoch := n.servingEpoch()
	if table := n.primary.Loaded(epoch); table != nil {
		return table
	}
	e := newEnv(n, nil, forever)
	table, err := n.primary.Transactions(&e.attempt.Env, epoch)
	if err != nil {
		return nil
	}
	return table
}

// tickTable ticks the table of a primary, and starts a recovery if one is due.
func (c *cluster) tickTable(n *node) {
	table := n.transactions()
	if table == nil {
		return
	}
	due := table.Tick()
	if !due || n.recovering {
		return
	}
	n.recovering = true
	c.spawn(n, func(t *task) {
		if n.servingEpoch() == table.Epoch() {
			committed := n.committed
			t.preempt()
			table.Recover(&sender{task: t, deadline: c.now + c.trouble.patience, home: n}, committed)
		}
		n.recovering = false
	})
}

// serveTeller executes the operation of a client in a run with transactions.
func (t *task) serveTeller(o *operation, deadline time.Duration) ([]message.Reply, error) {
	if o.scan {
		results, err := t.scan(o, 0, deadline)
		return message.FromResults(results), err
	}
	plan := t.w.parse(o)
	isRemote := func(key []byte) bool { return partitionOf(key) != t.node.w.partition }
	if plan.Reserves || slices.ContainsFunc(plan.Keys, isRemote) {
		return t.coordinate(plan, o, deadline)
	}
	return t.execute(plan, nil, o, deadline)
}

// coordinate runs a transaction whose home is the task's partition.
func (t *task) coordinate(plan *command.Plan, o *operation, deadline time.Duration) (replies []message.Reply, err error) {
	c := t.c
	table := t.node.transactions()
	if table == nil {
		return nil, errNotServing
	}
	answered := false
	answer := func(result []message.Reply, failure error) {
		if !answered {
			answered = true
			replies = result
			err = failure
			t.wake()
		}
	}

	// The coordinator has a task of its own, because it may go on after the answer.
	s := &sender{deadline: deadline, home: t.node, op: o}
	c.spawn(t.node, func(own *task) {
		s.task = own
		own.preempt()
		early := answer
		if c.rng.IntN(2) == 0 {
			early = nil
		}
		result, failure := table.Coordinate(s, plan, partitionOf, early)
		s.echo()
		answer(result, failure)
	})
	t.await(forever, func() bool { return answered })

	if errors.Is(err, errUnknown) {
		c.count(undecided)
	}
	if err == nil && o.isRead() {
		if s.locked {
			c.count(lockedReads)
		} else {
			c.count(freeReads)
		}
	}
	return replies, err
}
