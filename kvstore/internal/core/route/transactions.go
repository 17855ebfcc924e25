package route

import (
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/txn"
)

// This file executes the requests that this node coordinates: transactions, reads of several partitions,
// and reservations. This node is then the primary of the request's home, the partition in which a
// transaction commits. It sends steps ([txn.Step]) to the primaries of the other keys.

const (
	// reportTime is how much earlier than its caller a coordinator gives up. The caller then gets the
	// coordinator's error, which names the cause, and not only a timeout.
	reportTime = 5 * time.Millisecond
	// manyReadKeys is the number of keys above which a read runs on a goroutine of its own, so that it
	// does not delay the other clients of its event loop. See [task.Task.Leave].
	manyReadKeys = 512
)

var (
	errOnePartition = api.Errorf(api.CodeBadRequest, "commands: the keys are in different partitions, and the cluster does not use protocol %d yet: "+
		"finish the upgrade of all nodes, or use the same {tag} in all keys", protocol.Transactions)
	errKeysBusy = api.Errorf(api.CodeUnavailable, "the transaction has waited too long for its keys, and was not executed: "+
		"retry, and check that all partitions have a primary")
	errUncommitted = api.Errorf(api.CodeOutcomeUnknown, "the transaction was not acknowledged by every in-sync replica in time; it may still be executed")
)

// reserve makes other writers of the request's keys wait for a moment, on the primary of each key.
func (c *call) reserve() error {
	home := c.replica()
	if _, err := home.Transactions(c.caller.Task); err != nil {
		return err // this node does not serve the partition now
	}
	sender := c.router.newSender(c.caller, home, c.deadline)
	replies, err := txn.ReserveKeys(sender, &c.request)
	sender.close()
	c.replies = replies
	return err
}

// read executes requests that do not write, on the task of the caller and without locks: see
// [txn.Table.Read]. If that cannot succeed, it goes on with a transaction.
func (c *call) read() error {
	c.awaitLocalWrites()
	requests := c.requests()
	answers, err := c.readOnce(requests, !requests.Large && requests.Owner() == "")
	if errors.Is(err, command.ErrNeedsPrimary) {
		answers, err = c.readOnce(requests, false)
	}

	// A script has used keys that it has not declared, so it must run again with these. That needs locks:
	// otherwise a value could change between the runs, and lead the script to yet other keys.
	lacksKeys := errors.As(err, new(*command.Incomplete))
	// A key was written during the read. That could happen at every try, so a single request takes locks
	// now. Several requests come from a [Pipeline], which gets the error and goes on one by one.
	hasChanged := errors.Is(err, txn.ErrChanged) && len(requests.Members) == 1
	if lacksKeys || hasChanged {
		return c.transact()
	}
	return c.setAnswers(answers, err)
}

// readOnce makes one try. With usesCopies, it reads the settled keys of other partitions on this node.
func (c *call) readOnce(requests *command.Group, usesCopies bool) ([]command.Answer, error) {
	home := c.replica()
	table, err := home.Transactions(c.caller.Task)
	if err != nil {
		return nil, err
	}
	if requests.Large || len(requests.Keys) > manyReadKeys {
		c.caller.Task.Leave()
		defer c.caller.Task.Return()
	}
	if requests.Large {
		endTurn, err := c.takeTurn(c.router.large.executing)
		if err != nil {
			return nil, err
		}
		defer endTurn()
	}
	sender := c.router.newSender(c.caller, home, c.deadline)
	sender.limitPages(requests)
	releaseSteps := c.router.claimForSteps(c.caller)
	defer releaseSteps()
	if !requests.Lone() && !requests.Large {
		sender.limitPatience()
	}
	if usesCopies {
		sender.copies.reader = c.router.replicas.NewReader(c.router, c.caller.Task, c.deadline)
	}
	answers, err := table.Read(sender, requests)
	c.leftNode = c.leftNode || sender.leftNode
	sender.close()
	return answers, err
}

// transact hands the requests to the waitlist, and waits for their answers. The waitlist starts them
// when no other transaction of this node has their keys, together with all that have waited for the
// same keys. [Router.startGroup] goes on from there.
func (c *call) transact() error {
	c.awaitLocalWrites()
	c.leftNode = true
	home := c.replica()
	table, err := home.Transactions(c.caller.Task)
	if err != nil {
		return err
	}

	requests := c.requests()
	if err := c.router.checkRoom(&requests.Needs); err != nil {
		return err
	}
	submission := &txn.Submission{
		Home:     home.ID(),
		Deadline: c.deadline.Add(-min(reportTime, time.Until(c.deadline)/8)),
		Wake:     c.caller.Task.Wake,
	}
	if requests.Large {
		c.caller.Task.Leave()
		defer c.caller.Task.Return()
		submission.EndTurn, err = c.takeTurn(c.router.large.executing)
		if err != nil {
			return err
		}
	}
	for _, request := range requests.Members {
		submission.Requests = append(submission.Requests, request.Clone())
	}

	// A request that has reserved its keys runs alone. With others it would deadlock: their group would
	// wait for the reservation to end, which happens only when this request has run. And during an
	// upgrade, nodes of release 0.2.0 cannot take part in a group of several. A large request leaves
	// no room for others.
	waitlist := c.router.waitlist
	switch {
	case requests.Large || table.HasReserved(requests) || c.router.cluster.Map().Protocol < protocol.Groups:
		waitlist.StartAlone(submission)
	case len(requests.Members) > 1 && !requests.Extends: // a slow script would delay the other pipelines
		waitlist.Gather(submission)
		c.caller.Task.Defer(waitlist)
	default:
		waitlist.Join(submission)
	}
	return c.setAnswers(c.awaitSubmission(submission))
}

// awaitSubmission waits for the answers to a submission. At the deadline it takes it off the waitlist.
func (c *call) awaitSubmission(submission *txn.Submission) ([]command.Answer, error) {
	waitlist := c.router.waitlist
	for {
		answers, done, err := waitlist.Result(submission)
		if done {
			return answers, err
		}
		if !c.caller.sleep(c.deadline) {
			break
		}
	}
	mayExecute := waitlist.Leave(submission)
	if mayExecute && submission.Writes() {
		return nil, errUncommitted
	}
	return nil, errKeysBusy
}

// requests returns what the call executes as a group. A single request is a group of one.
func (c *call) requests() *command.Group {
	if c.group != nil {
		return c.group
	}
	return command.NewGroup(&c.request)
}

// setAnswers records the result for [call.requests], and returns the error of the attempt.
func (c *call) setAnswers(answers []command.Answer, err error) error {
	c.claim().Add(command.AnswerBytes(answers))
	if c.group != nil {
		c.answers = answers
		return err
	}
	if errors.As(err, new(*command.Incomplete)) {
		return command.ErrUnsettled
	}
	if err != nil {
		return err
	}
	c.replies = answers[0].Replies
	return answers[0].Err
}
