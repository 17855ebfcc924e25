package route

import (
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

// This file starts the coordinators of package txn. One that takes locks has a task of its own,
// because it may work for many callers, and goes on after their answers.

const (
	// reportTime is how much earlier than its caller a coordinator gives up, so that the caller
	// learns the reason.
	reportTime = 5 * time.Millisecond
	// manyReadKeys is the number of keys above which a read leaves its round. Its steps then no longer
	// share system calls.
	manyReadKeys = 512
)

var (
	errOnePartition = api.Errorf(api.CodeBadRequest, "commands: the keys are in different partitions, and the cluster does not use protocol %d yet: "+
		"finish the upgrade of all nodes, or use the same {tag} in all keys", protocol.Transactions)
	errNoTurn = api.Errorf(api.CodeUnavailable, "the transaction has waited too long for its keys, and was not executed: "+
		"retry, and check that all partitions have a primary")
	errUncommitted = api.Errorf(api.CodeOutcomeUnknown, "the transaction was not acknowledged by every in-sync replica in time; it may still be executed")
)

// coordinate executes a request on the primary of its home, and waits for the result.
func (c *call) coordinate(home *replica.Replica) error {
	c.awaitLocalWrites()
	table, err := home.Transactions(c.caller.Task)
	if err != nil {
		return err
	}
	if c.request.Reserves {
		sender := c.router.newSender(c.caller, home, c.deadline)
		c.replies, err = txn.ReserveKeys(sender, &c.request)
		sender.close()
		return err
	}

	group := command.NewGroup(&c.request)
	var answers []command.Answer
	if !c.plan.Writes {
		answers, err = c.router.read(c.caller, home, group, c.deadline)
	}
	if c.plan.Writes || errors.Is(err, txn.ErrChanged) {
		member := &txn.Submission{Requests: []*command.Request{c.request.Clone()}, Home: home.ID()}
		// A group would wait for a reservation, and its owner for the group.
		alone := table.HasReserved(group) || c.router.cluster.Map().Protocol < protocol.Groups
		answers, err = c.router.transact(c.caller, member, alone, c.deadline)
	}
	if err != nil {
		return err
	}
	c.replies = answers[0].Replies
	return answers[0].Err
}

// read executes a plan that does not write, on the task of the caller. See [txn.Table.Read].
func (rt *Router) read(caller *Caller, home *replica.Replica, plan *command.Group, deadline time.Time) ([]command.Answer, error) {
	table, err := home.Transactions(caller.Task)
	if err != nil {
		return nil, err
	}
	if len(plan.Keys) > manyReadKeys {
		caller.Task.Leave()
		defer caller.Task.Return()
	}
	sender := rt.newSender(caller, home, deadline)
	if !plan.Lone() {
		sender.limitPatience()
	}
	answers, err := table.Read(sender, plan)
	sender.close()
	return answers, err
}

// transact has a coordinator execute a member, and waits for its answers.
func (rt *Router) transact(caller *Caller, member *txn.Submission, alone bool, deadline time.Time) ([]command.Answer, error) {
	member.Deadline = deadline.Add(-min(reportTime, time.Until(deadline)/8))
	member.Wake = caller.Task.Wake
	if alone {
		rt.waitlist.StartAlone(member)
	} else {
		rt.waitlist.Join(member)
	}

	for {
		answers, done, err := rt.waitlist.Result(member)
		if done {
			return answers, err
		}
		if !caller.sleep(deadline) {
			return nil, rt.giveUp(member)
		}
	}
}

// giveUp removes a member whose time is up, and returns its error.
func (rt *Router) giveUp(member *txn.Submission) error {
	mayExecute := rt.waitlist.Leave(member)
	if mayExecute && member.Writes() {
		return errUncommitted
	}
	return errNoTurn
}

// startGroup starts the coordinator of a group.
func (rt *Router) startGroup(group *txn.Group) {
	rt.coordinators.Go(func(t *task.Task) {
		defer rt.Recover(group.Fail)
		if err := rt.coordinateGroup(t, group); err != nil {
			group.Fail(err)
		}
	})
}

// coordinateGroup executes a group. It returns an error only if the group cannot begin.
func (rt *Router) coordinateGroup(t *task.Task, group *txn.Group) error {
	local := rt.engine.Replica(group.Home)
	if local == nil || rt.running.Err() != nil {
		return engine.ErrNotServing
	}
	home := replica.Of(local)
	table, err := home.Transactions(t)
	if err != nil {
		return err
	}
	plan := group.Requests()
	if err := home.Admit(plan.Needs); err != nil {
		return err
	}
	if len(plan.Keys) > txn.MaxGroupKeys {
		t.Leave()
		defer t.Return()
	}

	sender := rt.newSender(nil, home, group.Deadline())
	sender.uncancelled.Task = t
	sender.caller = &sender.uncancelled
	if !group.Patient() {
		sender.limitPatience()
	}
	table.Coordinate(sender, group)
	sender.close()
	return nil
}
