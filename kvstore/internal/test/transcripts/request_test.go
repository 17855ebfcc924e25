package transcripts

import (
	"iter"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/execute"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// request runs one [execute.Attempt] as a coroutine, and implements its [execute.Env].
type request struct {
	node    *node
	respond func(result string)
	result  string
	resume  func() (_ struct{}, waiting bool)
	suspend func(struct{}) (resumed bool)

	// commit is not nil while the request waits for the commit of lsn.
	commit chan error
	lsn    uint64
	// confirmation is the result for ticket, or nil while the replicas have not confirmed the epoch.
	confirmation *partition.Confirmed
	ticket       uint64
}

// startRequest runs a plan until it first waits. It calls respond when the request has ended.
func (n *node) startRequest(plan *command.Plan, respond func(result string)) {
	r := &request{node: n, respond: respond}
	resume, stop := iter.Pull(func(yield func(struct{}) bool) {
		r.suspend = yield
		r.result = r.execute(plan)
	})
	r.resume = resume
	n.cluster.t.Cleanup(stop)
	n.requests = append(n.requests, r)
	n.resumeRequests()
}

// resumeRequests lets each request check what it waits for, and run on if it can.
func (n *node) resumeRequests() {
	var unfinished []*request
	for _, r := range n.requests {
		if _, waiting := r.resume(); waiting {
			unfinished = append(unfinished, r)
		} else {
			r.respond(r.result)
		}
	}
	n.requests = unfinished
}

func (r *request) execute(plan *command.Plan) string {
	attempt := execute.Attempt{
		Env:       execute.Env{Log: r, Keys: r, Clock: r, Task: r},
		Partition: r.node.primary,
		Plan:      plan,
	}
	if err := attempt.Begin(); err != nil {
		return formatError(err)
	}
	replies, err := attempt.Finish()
	if err != nil {
		return formatError(err)
	}
	return formatReply(replies[0])
}

func (r *request) committed(lsn uint64) {
	if r.commit != nil && r.lsn <= lsn {
		r.commit <- nil
		r.commit = nil
	}
}

func (r *request) deposed() {
	if r.commit != nil {
		r.commit <- api.ErrOutcomeUnknown
		r.commit = nil
	}
}

func (r *request) confirmed(result partition.Confirmed) {
	if result.Ticket == r.ticket {
		r.confirmation = &result
	}
}

// servingEpoch returns the epoch in which the node serves as the primary, or 0.
func (n *node) servingEpoch() uint64 {
	if role, epoch := n.replica.Role(); role == partition.Serving {
		return epoch
	}
	return 0
}

// leased follows the rule of the engine's Replica.Leased.
func (n *node) leased(epoch uint64) bool {
	return n.hasLease && n.replica.View().Epoch == epoch && n.servingEpoch() == epoch
}

func (r *request) Serving() uint64          { return r.node.servingEpoch() }
func (r *request) Leased(epoch uint64) bool { return r.node.leased(epoch) }
func (r *request) Committed() uint64        { return r.node.replica.Commit() }
func (r *request) Fail(err error)           { r.node.cluster.t.Error(err) }
func (r *request) Sleep() bool              { return r.suspend(struct{}{}) }
func (r *request) Waker() execute.Waker     { return r }

func (*request) Encode(effects []effect.Effect) ([]byte, error) {
	return effect.Own(effect.Entry{Effects: effects}), nil
}

func (r *request) Last(epoch uint64) (lsn uint64, committed bool, err error) {
	if r.Serving() != epoch {
		return 0, false, execute.ErrNotServing
	}
	lsn = r.node.replica.Last().LSN
	return lsn, lsn <= r.Committed(), nil
}

func (r *request) Append(entry []byte) (partition.Position, error) {
	at, err := r.node.replica.Propose(entry)
	r.node.carryOut(r.node.replica.Drain())
	return at, err
}

func (r *request) WaitFor(lsn uint64) <-chan error {
	r.lsn = lsn
	r.commit = make(chan error, 1)
	return r.commit
}

func (r *request) Confirm(epoch uint64) error {
	ticket, err := r.node.replica.Confirm(epoch)
	if err != nil {
		return err
	}
	r.ticket = ticket
	r.node.carryOut(r.node.replica.Drain())
	for r.confirmation == nil {
		if !r.Sleep() {
			return execute.ErrNotServing // the script has ended
		}
	}
	if !r.confirmation.OK {
		return execute.ErrNotServing
	}
	return nil
}

func (r *request) Item(key []byte, _ command.Want) (command.Item, error) {
	return r.node.items[string(key)], nil
}

// Scripts have no transactions to load, no pipelines, no expiry and no concurrency. Wake has
// nothing to do, because the node resumes all requests after each event.

func (*request) Each(byte, func(_, _ []byte, _ partition.Position) error) error { return nil }

func (*request) Now() uint64      { return 0 }
func (*request) DayOffset() int64 { return 0 }
func (*request) Lock()            {}
func (*request) Unlock()          {}
func (*request) Leave()           {}
func (*request) Return()          {}
func (*request) Wake()            {}
