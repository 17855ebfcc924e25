package command

import (
	"errors"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file evaluates a [Request]: it runs the commands in order, and checks the limits on their
// writes and replies.

// evaluate implements [Work]. A request that only reads one key, such as a GET, may ignore writes that
// are not committed yet: see [Want.Latest].
func (r *Request) evaluate(tx *Tx, dst []reply) (Outcome, error) {
	readsOneKey := !r.Writes && len(r.Keys) <= 1
	tx.latest = !readsOneKey
	return tx.execute(r, dst)
}

// execute runs the commands of a request. A write with a request ID first looks for its idempotency
// record, in case it is a retry: see [Tx.runOnce].
func (tx *Tx) execute(r *Request, dst []reply) (Outcome, error) {
	tx.begin(r)
	if r.runsOnce() {
		return tx.runOnce(dst)
	}
	outcome := tx.run(dst)
	return outcome, tx.failure
}

// begin prepares tx for the commands of a request, and selects the database in which they start.
func (tx *Tx) begin(r *Request) {
	tx.request = r
	tx.limits = r.limits
	tx.space = SpaceOf(r.Database)
}

// run runs the commands of the request in order, and appends their replies. The first error rejects
// the whole request. It checks the size limits after each command, so that a request which copies a
// large value many times is stopped before it has used much memory.
//
// The outcome is empty if tx has failed, which the caller checks.
func (tx *Tx) run(replies []message.Reply) Outcome {
	if err := tx.checkBeforeRun(); err != nil {
		return tx.reject(err)
	}
	commands := tx.request.Commands
	// Growing step by step would allocate three times the memory.
	tx.keys.expected = min(max(len(commands), len(tx.request.Keys)), limits.Small.Batch.Commands)
	if len(commands) > 1 {
		replies = slices.Grow(replies, min(len(commands), limits.Small.Batch.Commands))
	}
	var size responseSize
	for i, args := range commands {
		reply, err := tx.dispatch(Lookup(args[0]), args)
		if tx.failure != nil {
			return Outcome{}
		}
		if tx.rejection != nil {
			err = tx.rejection
		}
		if err == nil {
			size.add(&reply)
			err = tx.checkLimits(size)
		}
		if err != nil {
			return tx.reject(blame(err, i, len(commands)))
		}
		replies = append(replies, reply)
	}
	return tx.outcome(replies)
}

// dispatch runs one command of the request, through the request's [transaction] if it has one.
func (tx *Tx) dispatch(spec *Spec, a args) (reply, error) {
	if tx.transaction != nil {
		return tx.transaction.runCommand(tx, spec, a)
	}
	return tx.runCommand(spec, a)
}

// runCommand calls the function of a command, such as [set]. Afterwards, it records the errors of the
// collections that the command has opened.
func (tx *Tx) runCommand(spec *Spec, a args) (reply, error) {
	r, err := spec.Run(tx, a)
	if tx.pages.opened {
		tx.closeCollections()
	}
	return r, err
}

// reject returns the outcome of a request that fails with err. It drops the writes of the commands,
// and keeps only the deletions of the expired values that they have come across.
func (tx *Tx) reject(err error) Outcome {
	e, ok := errors.AsType[*api.Error](err)
	if !ok {
		e = reject("%v", err)
	}
	return Outcome{Effects: tx.expired, Rejected: e, ValidUntil: tx.validUntil}
}
