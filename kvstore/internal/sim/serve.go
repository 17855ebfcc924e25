package sim

import (
	"errors"
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/execute"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

var (
	// errNotServing: nothing was executed.
	errNotServing = errors.New("not serving")
	// errUnknown: the node lost its role while the write was being replicated.
	errUnknown = errors.New("outcome unknown")
)

// request is a request that a node is serving.
type request struct {
	node  *node
	op    *operation
	epoch uint64 // in which the request began
	// settled, if set, is called when the awaited entry is committed, instead of
	// answering.
	settled func()
	x       execute.Execution
	answer  func([]api.Result, error)
}

// waiter is a request that waits until an entry is committed.
type waiter struct {
	lsn uint64
	req *request
}

// ticket is a request that waits until the replica has confirmed its epoch.
type ticket struct {
	number uint64
	req    *request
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

// Item returns the committed state of a key.
func (n *node) Item(key []byte, _ command.Want) (command.Item, error) {
	return n.items[string(key)], nil
}

// Absence is only needed for WATCH, which the clients do not use.
func (*node) Absence([]byte) string { return "" }

// results returns the answer of an execution.
func (req *request) results() ([]api.Result, error) {
	replies, err := req.x.Answer()
	if err != nil {
		return nil, err
	}
	return message.Results(replies), nil
}

// execute executes a batch.
func (n *node) execute(op *operation, answer func([]api.Result, error)) {
	req := &request{node: n, op: op, epoch: n.servingEpoch(), answer: answer}
	if req.epoch == 0 {
		answer(nil, errNotServing)
		return
	}
	n.soon(req.evaluate)
}

func (req *request) evaluate() {
	n := req.node
	clock := n.expiryNow()
	var b command.Plan
	var x execute.Execution
	err := b.Parse(message.FromBatch(req.op.batch), nil)
	if err == nil {
		x, err = new(execute.Evaluator).Evaluate(&b, command.Time{Clock: clock}, &n.pending, n, nil)
	}
	if err != nil {
		n.w.violate(Start, "%s cannot evaluate %+v: %v", n.name, req.op.batch, err)
	}
	if len(x.Effects()) > 0 {
		pos, err := n.replica.Propose(effect.Append(nil, effect.Entry{Clock: clock, Effects: x.Effects()}))
		if err != nil {
			req.answer(nil, errNotServing)
			return
		}
		if n.pending.Appended(&x, pos); pos.LSN%8 == 0 {
			n.replica.WantReceipts(pos.LSN)
		}
		req.op.appended = append(req.op.appended, pos)
	}
	if req.x = x; x.After != 0 {
		n.wait(x.After, req)
		return
	}
	n.soon(req.cover)
}

func (n *node) wait(lsn uint64, req *request) {
	at := len(n.waiting)
	for at > 0 && n.waiting[at-1].lsn > lsn {
		at--
	}
	n.waiting = slices.Insert(n.waiting, at, waiter{lsn, req})
}

// answerThrough answers or continues the requests that wait for entries through
// lsn.
func (n *node) answerThrough(lsn uint64) {
	for len(n.waiting) > 0 && n.waiting[0].lsn <= lsn {
		req := n.waiting[0].req
		n.waiting = n.waiting[1:]
		if req.settled != nil {
			n.soon(req.settled)
		} else if req.x.IsRead() {
			n.soon(req.cover)
		} else {
			req.answer(req.results())
		}
	}
}

// cover answers a read once it is certain that no other node leads the
// partition.
func (req *request) cover() {
	n := req.node
	if n.leased(req.epoch) {
		req.answer(req.results())
		return
	}
	number, err := n.replica.Confirm(req.epoch)
	if err != nil {
		req.answer(nil, errNotServing)
		return
	}
	n.more = true
	n.reads = append(n.reads, ticket{number, req})
}

func (n *node) confirmed(c partition.Confirmed) {
	for len(n.reads) > 0 && n.reads[0].number <= c.Ticket {
		req := n.reads[0].req
		n.reads = n.reads[1:]
		if !c.OK {
			req.answer(nil, errNotServing)
			continue
		}
		n.w.count(confirmed)
		req.answer(req.results())
	}
}

// roleEnded answers all waiting requests with an error. The next primary may or
// may not commit their writes.
func (n *node) roleEnded() {
	n.pending.Clear()
	waiting := n.waiting
	n.waiting = nil
	for _, w := range waiting {
		if w.req.x.OutcomeUnknown() {
			w.req.answer(nil, errUnknown)
		} else {
			w.req.answer(nil, errNotServing)
		}
	}
}

// get reads one value.
func (n *node) get(op *operation, answer func([]api.Result, error)) {
	if n.servingEpoch() != 0 && n.items[string(command.UserKey(op.steps[0].Key))].Expired(n.expiryNow()) {
		n.w.count(expirations)
		n.w.ambush(expiring, n)
	}
	n.execute(op, answer)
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
