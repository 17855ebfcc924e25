package command

import (
	"errors"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command/datatype"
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

// execute runs the commands of a request. If the request is a retry of one that has been executed, it
// returns the stored answer instead: see [Tx.runOnce].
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

// run runs the commands of the request in order, and appends their replies. The first error refuses
// the whole request. It checks the size limits after each command, so that a request which copies a
// large value many times is stopped before it has used much memory.
//
// The outcome is empty if tx has failed, which the caller checks.
func (tx *Tx) run(replies []message.Reply) Outcome {
	if tx.request.Large && tx.willLoadTooMuch() {
		return tx.refuse(tx.errLoaded())
	}
	commands := tx.request.Commands
	if len(commands) > 1 {
		// Growing step by step would allocate three times the memory.
		tx.keys.expected = min(len(commands), limits.Small.Batch.Commands)
		replies = slices.Grow(replies, tx.keys.expected)
	}
	answerBytes, items := 0, 0
	for i, args := range commands {
		reply, err := tx.dryRuns.runCommand(tx, Lookup(args[0]), args)
		if tx.failure != nil {
			return Outcome{}
		}
		if tx.refusal != nil {
			err = tx.refusal
		}
		if err == nil {
			answerBytes += replyBytes(&reply)
			items += 1 + countItems(reply)
			err = tx.checkLimits(answerBytes, items)
		}
		if err != nil {
			return tx.refuse(blame(err, i, len(commands)))
		}
		replies = append(replies, reply)
	}
	return tx.outcome(replies)
}

// runCommand runs one command. Before that, it chooses whose time of day the command uses: that of the
// primary of its first key, see [Tx.dayOffsetOf]. Afterwards, it records the errors of the collections
// that the command has opened.
func (tx *Tx) runCommand(spec *Spec, a args) (reply, error) {
	tx.dayOffset = tx.now.DayOffset
	if tx.outer != nil || tx.remote != nil {
		tx.dayOffset = tx.dayOffsetOf(spec.FirstKey(a))
	}
	r, err := spec.Run(tx, a)
	if tx.pages.opened {
		tx.closeCollections()
	}
	return r, err
}

// replyBytes returns how many bytes a reply adds to the total size of the replies to its request, which
// [Tx.checkLimits] limits. Of the result of one of the [Operations], only the value counts.
func replyBytes(r *message.Reply) int {
	if r.Result != nil {
		return len(r.Result.Value)
	}
	return message.Size(*r)
}

// countItems returns the number of items in a reply, including those of nested lists.
func countItems(r reply) int {
	n := len(r.Items)
	for _, item := range r.Items {
		n += countItems(item)
	}
	return n
}

// checkLimits returns an error if the writes or the answer have become too large.
func (tx *Tx) checkLimits(answerBytes, items int) error {
	if tx.changes && tx.written > tx.limits.Written {
		return tx.errWritten()
	}
	if items > tx.limits.Items {
		return datatype.ErrManyItems(tx)
	}
	limit, usual := tx.limits.Answer, limits.Large.Answer
	if tx.request.Operations {
		limit, usual = tx.limits.Batch.Answer, limits.Large.Batch.Answer
	}
	if answerBytes > limit {
		e := api.Errorf(api.CodeTooLarge, "commands: the answer would have at least %d bytes, at most %d are allowed: use smaller batches", answerBytes, limit)
		return message.ExplainLimit(tx.limits, e, answerBytes, usual)
	}
	return nil
}

// refuse returns the outcome of a request that fails with err. It drops the writes of the commands,
// and keeps only the deletions of the expired values that they have come across.
func (tx *Tx) refuse(err error) Outcome {
	e, ok := errors.AsType[*api.Error](err)
	if !ok {
		e = refuse("%v", err)
	}
	return Outcome{Effects: tx.expired, Refused: e, ValidUntil: tx.validUntil}
}

func (tx *Tx) errWritten() error {
	e := api.Errorf(api.CodeTooLarge, "commands: the batch would write at least %d bytes, at most %d are allowed: "+
		"use smaller batches, or change a collection in parts", tx.written, tx.limits.Written)
	return message.ExplainLimit(tx.limits, e, tx.written, limits.Large.Written)
}
