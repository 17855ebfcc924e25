package sim

import (
	"errors"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/execute"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

var (
	// errNotServing: nothing was executed.
	errNotServing = execute.ErrNotServing
	// errUnknown: the node lost its role while the write was being replicated.
	errUnknown error = api.ErrOutcomeUnknown
)

// waiter is a request that waits for the commit of an LSN, or for the confirmation of a ticket.
type waiter struct {
	number uint64
	answer chan error
	waker  execute.Waker
}

func (w waiter) end(err error) {
	w.answer <- err
	w.waker.Wake()
}

// servingEpoch returns the epoch in which the node serves, or 0 if it does not
// serve.
func (n *node) servingEpoch() uint64 {
	if role, epoch := n.replica.Role(); role == partition.Serving {
		return epoch
	}
	return 0
}

// holdsLease reports whether the node's session has a valid lease.
func (n *node) holdsLease() bool {
	return n.leaseFor == n.incarnation && n.viewOf >= n.incarnation && n.clock() < n.leaseEnd
}

// leased reports whether the node has a valid lease and serves the epoch.
func (n *node) leased(epoch uint64) bool {
	if !n.holdsLease() {
		return false
	}
	return n.view.Epoch == epoch && n.servingEpoch() == epoch
}

// parse returns the request for the batch of an operation.
func (w *world) parse(o *operation) *command.Request {
	request := new(command.Request)
	if err := request.Parse(message.FromBatch(o.batch), nil); err != nil {
		w.violate(Start, "%+v is invalid: %v", o.batch, err)
	}
	return request
}

// execute runs the procedure of package execute on the task's node, for a request on the keys of
// its partition or for a step. o is the operation of the client whose commands the plan has, or nil.
func (t *task) execute(plan *command.Plan, step *txn.Step, o *operation, deadline time.Duration) ([]message.Reply, error) {
	e := newEnv(t.node, t, deadline)
	e.attempt.Plan = plan
	e.attempt.Step = step
	if o != nil && o.follows != nil {
		e.attempt.Barrier = barrier{node: t.node, earlier: o.follows}
	}
	if err := e.begin(o); err != nil {
		return nil, err
	}
	if o != nil && o.pipelined {
		e.place(o)
	}
	if e.attempt.AwaitsCommit() {
		t.ambush(step, beforeCommit)
	}
	replies, err := e.attempt.Finish()
	err = e.simplify(err)
	if !errors.Is(err, errNotServing) && !errors.Is(err, errUnknown) {
		t.ambush(step, beforeAnswer)
	}
	return replies, err
}

// begin begins the attempt, and tells the checks what it has done. The task does not yield after
// the append, so a crash cannot hide an entry from them.
func (e *env) begin(o *operation) error {
	n, c := e.node, e.task.c
	n.beginning = append(n.beginning, e)
	err := e.simplify(e.attempt.Begin())
	place := slices.Index(n.beginning, e)
	n.beginning = slices.Delete(n.beginning, place, place+1)

	if errors.Is(err, txn.ErrBusy) {
		n.w.count(busyLocks)
		return err
	}
	if errors.Is(err, errNotServing) || e.failsHarmlessly(err) {
		return err
	}
	if err != nil {
		n.w.violate(Start, "%s cannot evaluate a request for %q: %v", n.name, e.attempt.Plan.Keys, err)
	}

	if c != nil && c.trouble.calm {
		c.checkTurn(e, n.beginning[:place])
	}
	if e.attempt.Result().IsRead() {
		return nil
	}
	if c != nil {
		c.noteEntry(e, o)
	} else if o != nil {
		o.appended = append(o.appended, e.appended)
	}
	return nil
}

// failsHarmlessly reports whether an error of the evaluation is expected, and has its sender try again.
func (e *env) failsHarmlessly(err error) bool {
	step := e.attempt.Step
	lacksPiece := step != nil && step.Kind == txn.Finish && errors.Is(err, api.ErrUnavailable)
	return lacksPiece || txn.IsBehindLarge(err) || command.Outgrown(err)
}

// simplify replaces the errors of package execute by the two that clients tell apart.
func (e *env) simplify(err error) error {
	switch {
	case errors.Is(err, api.ErrOutcomeUnknown):
		return errUnknown
	case e.timedOut && errors.Is(err, api.ErrUnavailable):
		return errNotServing
	default:
		return err
	}
}

// deleteExpired deletes a value if it has expired. The key is encoded.
func (t *task) deleteExpired(key []byte, deadline time.Duration) error {
	sweep := command.Sweep{key}.Plan()
	_, err := t.execute(&sweep, nil, nil, deadline)
	return err
}

// awaitCommit returns a channel that receives the fate of an entry.
func (n *node) awaitCommit(lsn uint64, waker execute.Waker) <-chan error {
	at := len(n.waiting)
	for at > 0 && n.waiting[at-1].number > lsn {
		at--
	}
	answer := make(chan error, 1)
	n.waiting = slices.Insert(n.waiting, at, waiter{lsn, answer, waker})
	return answer
}

// answerThrough continues the requests that wait for entries through lsn.
func (n *node) answerThrough(lsn uint64) {
	for len(n.waiting) > 0 && n.waiting[0].number <= lsn {
		n.waiting[0].end(nil)
		n.waiting = n.waiting[1:]
	}
}

// awaitConfirmation asks the other replicas whether the epoch is still the latest. It returns a
// channel that receives nil if so.
func (n *node) awaitConfirmation(epoch uint64, waker execute.Waker) (<-chan error, error) {
	ticket, err := n.replica.Confirm(epoch)
	if err != nil {
		return nil, err
	}
	answer := make(chan error, 1)
	n.reads = append(n.reads, waiter{ticket, answer, waker})
	return answer, nil
}

func (n *node) confirmed(c partition.Confirmed) {
	for len(n.reads) > 0 && n.reads[0].number <= c.Ticket {
		read := n.reads[0]
		n.reads = n.reads[1:]
		if !c.OK {
			read.end(errNotServing)
			continue
		}
		n.w.count(confirmed)
		read.end(nil)
	}
}

// roleEnded gives all waiting requests an error. The next primary may or may not
// commit their writes.
func (n *node) roleEnded() {
	n.primary.Deposed()
	for _, w := range n.waiting {
		w.end(errNotServing)
	}
	n.waiting = nil
}

// serve executes the operation of a client in a run of one partition. The client has the timeout.
func (t *task) serve(op *operation) ([]api.Result, error) {
	n := t.node
	if op.scan {
		return t.scan(op, pageDelay, forever)
	}
	if op.single && n.items[string(command.UserKey(op.steps[0].Key))].Expired(n.expiryNow()) {
		n.w.count(expirations)
		n.w.ambush(expiring, n)
	}
	request := n.w.parse(op)
	if op.anyCopy {
		if replies, ok := t.readCopies(request); ok {
			return message.Results(replies), nil
		}
	}
	replies, err := t.execute(new(request.Plan()), nil, op, forever)
	if err != nil {
		return nil, err
	}
	return message.Results(replies), nil
}

// stale returns the node's committed value, even if another node is the
// primary.
func (n *node) stale(key []byte) []api.Result { return value(n.items[string(command.UserKey(key))]) }

func value(item command.Item) []api.Result {
	r := api.Result{Found: item.Found, Value: item.Data}
	if item.Found {
		r.Version = command.Version(item.Version)
	}
	return []api.Result{r}
}
