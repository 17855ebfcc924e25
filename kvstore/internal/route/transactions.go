package route

import (
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/trace"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
)

// reportTime is how much earlier than its caller a coordinator gives up. The caller then gets the
// coordinator's error, which names the cause, and not only a timeout.
const reportTime = 5 * time.Millisecond

var (
	errKeysLocked = api.Errorf(api.CodeUnavailable, "the transaction has waited too long for its keys, and was not executed: "+
		"retry, and check that all partitions have a primary")
	errUncommitted = api.Errorf(api.CodeOutcomeUnknown, "the transaction was not acknowledged by every in-sync replica in time; it may still be executed")
)

// transaction is one attempt to execute requests atomically across partitions. This node is the primary of
// the call's partition, and coordinates.
type transaction struct {
	*call
	requests *command.Group
	// shares is set if the requests may share a group with others that have none of their keys: see
	// [txn.Waitlist.Gather]. Scripts do not, because a slow one would delay the others.
	shares bool
}

// run executes the requests, and returns a response for each. After an error, it may return those of the
// first requests.
func (t transaction) run() (responses []command.Response, err error) {
	t.caller.order.awaitWrites(t.requests.Writes)
	if t.requests.Writes {
		responses, err = t.commit()
	} else {
		responses, err = t.read()
	}
	t.memory.Add(command.ResponseBytes(responses))
	return responses, err
}

// read executes requests that do not write, on the task of the caller and without locks: see
// [txn.Table.Read]. If that cannot succeed, it takes locks after all.
func (t transaction) read() ([]command.Response, error) {
	usesFollowers := !t.requests.Large && t.requests.Owner() == ""
	responses, err := t.readOnce(usesFollowers)
	if errors.Is(err, command.ErrNeedsPrimary) {
		responses, err = t.readOnce(false)
	}

	// A script has used keys that it has not declared, so it must run again with these. That needs locks:
	// otherwise a value could change between the runs, and lead the script to yet other keys.
	lacksKeys := errors.As(err, new(*command.Incomplete))
	// A key was written during the read. That could happen at every try, so a single request takes locks
	// now. Several requests come from a [Pipeline], which gets the error and goes on one by one.
	hasChanged := errors.Is(err, txn.ErrChanged) && len(t.requests.Members) == 1
	if lacksKeys || hasChanged {
		return t.commit()
	}
	return responses, err
}

// readOnce makes one try. With usesFollowers, it reads the clean keys of other partitions on this node.
func (t transaction) readOnce(usesFollowers bool) ([]command.Response, error) {
	rt := t.router
	requests := t.requests
	coordinator := t.replica()
	table, err := coordinator.Transactions(t.caller.Task)
	if err != nil {
		return nil, err
	}
	if requests.Large || len(requests.Keys) > manyReadKeys {
		t.caller.Task.Leave()
		defer t.caller.Task.Return()
	}
	if requests.Large {
		release, err := t.acquire(rt.admission.Executing)
		if err != nil {
			return nil, err
		}
		defer release()
	}
	sender := rt.newSender(t.caller, coordinator, t.deadline)
	sender.limitPages(requests)
	releaseSteps := rt.claimForSteps(t.caller)
	defer releaseSteps()
	if !requests.Lone() && !requests.Large {
		sender.limitPatience()
	}
	if usesFollowers {
		sender.followers.reader = rt.replicas.NewReader(rt, t.caller.Task, t.deadline)
	}
	responses, err := table.Read(sender, requests)
	t.sentRPC = t.sentRPC || sender.sentRPC
	sender.close()
	return responses, err
}

// commit hands the requests to the waitlist for a two-phase commit, and waits for their responses. The
// waitlist starts them when no other transaction of this node has their keys, together with all that have
// waited for the same keys. [Router.startGroup] goes on from there.
func (t transaction) commit() ([]command.Response, error) {
	rt := t.router
	requests := t.requests
	t.sentRPC = true
	coordinator := t.replica()
	table, err := coordinator.Transactions(t.caller.Task)
	if err != nil {
		return nil, err
	}
	if err := rt.checkDiskSpace(&requests.Needs); err != nil {
		return nil, err
	}

	submission := &txn.Submission{
		Home:     coordinator.ID(),
		Deadline: t.deadline.Add(-min(reportTime, time.Until(t.deadline)/8)),
		Wake:     t.caller.Task.Wake,
		Detail:   t.caller.Task.Trace.Detail(),
	}
	if requests.Large {
		t.caller.Task.Leave()
		defer t.caller.Task.Return()
		submission.ReleaseSlot, err = t.acquire(rt.admission.Executing)
		if err != nil {
			return nil, err
		}
	}
	for _, request := range requests.Members {
		submission.Requests = append(submission.Requests, request.Clone())
	}

	// A request that has reserved its keys runs alone. With others it would deadlock: their group would
	// wait for the reservation to end, which happens only when this request has run. A large request runs
	// alone because it may use up the limits of a transaction.
	switch {
	case requests.Large || table.HasReserved(requests):
		rt.waitlist.StartAlone(submission)
	case t.shares:
		rt.groupBatcher.add(t.caller.Task, submission)
		defer t.caller.Task.Defer(&rt.groupBatcher)
		defer rt.groupBatcher.done()
	default:
		rt.waitlist.Join(submission)
	}
	return t.awaitSubmission(submission)
}

// awaitSubmission waits for the responses to a submission. At the deadline it takes it off the waitlist.
func (t transaction) awaitSubmission(submission *txn.Submission) ([]command.Response, error) {
	waitlist := t.router.waitlist
	defer t.traceSubmission(submission, time.Now())
	for {
		responses, done, err := waitlist.Result(submission)
		if done {
			return responses, err
		}
		if !t.caller.sleep(t.deadline) {
			break
		}
	}
	mayExecute := waitlist.Leave(submission)
	if mayExecute && submission.Writes() {
		return nil, errUncommitted
	}
	return nil, errKeysLocked
}

// traceSubmission records the wait for a submission that has ended. Its group explains the time since it started.
// Before that, the submission has waited for the keys of other transactions.
func (t transaction) traceSubmission(submission *txn.Submission, began time.Time) {
	took := time.Since(began)
	var ran time.Duration
	if group := t.router.waitlist.GroupOf(submission); group != nil {
		elapsed, explanation := group.Trace.Explain()
		ran = min(took, elapsed)
		t.caller.Task.Trace.AddExplained(trace.Cause{Kind: trace.Commit}, ran, explanation)
	}
	t.caller.Task.Trace.Add(trace.Cause{Kind: trace.Lock}, took-ran)
}
