package sim

import (
	"errors"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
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
	request := t.w.parse(o)
	if o.anyCopy {
		if replies, ok := t.readCopies(request); ok {
			return replies, nil
		}
	}
	if request.Reserves || o.pipelined || !t.c.chance(t.c.trouble.large) {
		return t.serveRequest(request, o, deadline)
	}
	return t.serveLarge(request, o, deadline)
}

// serveRequest executes the request of an operation in its partition, or as a transaction.
func (t *task) serveRequest(request *command.Request, o *operation, deadline time.Duration) ([]message.Reply, error) {
	isRemote := func(key []byte) bool { return partitionOf(key) != t.node.w.partition }
	if request.Reserves || request.Large || slices.ContainsFunc(request.Keys, isRemote) {
		return t.coordinate(request, o, deadline)
	}
	return t.execute(new(request.Plan()), nil, o, deadline)
}

// coordinate runs a transaction whose home is the task's partition.
func (t *task) coordinate(request *command.Request, o *operation, deadline time.Duration) ([]message.Reply, error) {
	c := t.c
	table := t.node.transactions()
	if table == nil {
		return nil, errNotServing
	}
	c.operations[request] = o
	s := &sender{task: t, deadline: deadline, home: t.node}
	if request.Reserves {
		return txn.ReserveKeys(s, request)
	}
	group := command.NewGroup(request)
	if !request.Writes {
		if o.anyCopy && !request.Large {
			s.copies = t.newReader()
		}
		answers, err := table.Read(s, group)
		if err == nil {
			c.count(freeReads)
			return answers[0].Replies, answers[0].Err
		}
		if !errors.Is(err, txn.ErrChanged) {
			return nil, err
		}
		c.count(lockedReads)
	}

	submission := &txn.Submission{
		Requests: []*command.Request{request},
		Home:     t.node.w.partition,
		Deadline: time.Time{}.Add(deadline),
		Wake:     t.wake,
	}
	answers, err := t.transact(submission, request.Large || table.HasReserved(group), deadline)
	if errors.Is(err, errUnknown) {
		c.count(undecided)
	}
	if err != nil {
		return nil, err
	}
	return answers[0].Replies, answers[0].Err
}

// transact passes a submission to the waitlist of the node, and waits for its answers.
func (t *task) transact(submission *txn.Submission, alone bool, deadline time.Duration) (answers []command.Response, err error) {
	c := t.c
	waitlist := t.node.waitlist(c)
	done := false
	isDone := func() bool {
		answers, done, err = waitlist.Result(submission)
		return done
	}
	switch {
	case alone:
		waitlist.StartAlone(submission)
	case (len(submission.Requests) > 1 || submission.Writes()) && c.chance(0.5):
		waitlist.Gather(submission)
		t.await(min(deadline, c.now+c.someTime()), isDone) // the end of the round
		waitlist.Flush()
	default:
		waitlist.Join(submission)
	}
	if !c.healing && c.chance(c.trouble.leaving) {
		deadline = c.now + c.someTime()
	}
	if t.await(deadline, isDone) {
		if errors.Is(err, api.ErrUnavailable) && !txn.IsBehindLarge(err) {
			err = errNotServing
		}
		return answers, err
	}
	c.count(departures)
	if waitlist.Leave(submission) && submission.Writes() {
		return nil, errUnknown
	}
	return nil, errNotServing
}

// waitlist returns the waitlist of the node's process.
func (n *node) waitlist(c *cluster) *txn.Waitlist {
	if n.members == nil {
		start := func(group *txn.Group) {
			c.spawn(n, func(t *task) { t.coordinateGroup(group) })
		}
		n.members = txn.NewWaitlist(start, partitionOf)
	}
	return n.members
}

// coordinateGroup is the task of a coordinator.
func (t *task) coordinateGroup(group *txn.Group) {
	t.preempt()
	table := t.node.transactions()
	if table == nil {
		group.Fail(errNotServing)
		return
	}
	if len(group.Submissions) > 1 {
		t.c.count(groups)
	}
	s := &sender{task: t, deadline: group.Deadline().Sub(time.Time{}), home: t.node, group: group}
	table.Coordinate(s, group)
	s.echo()
}
