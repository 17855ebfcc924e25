package command

import (
	"errors"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command/datatype"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file evaluates a [Request].

func (r *Request) evaluate(tx *Tx, dst []reply) (Outcome, error) {
	readsOneKey := !r.Writes && len(r.Keys) <= 1
	tx.latest = !readsOneKey
	return tx.execute(r, dst)
}

// execute runs the commands of a request, unless the partition remembers that it has run them before.
func (tx *Tx) execute(r *Request, dst []reply) (Outcome, error) {
	tx.begin(r)
	if r.runsOnce() {
		return tx.runOnce(dst)
	}
	outcome := tx.run(dst)
	return outcome, tx.failure
}

// begin makes tx the transaction of a request, in the database that the client has selected.
func (tx *Tx) begin(r *Request) {
	tx.request = r
	tx.space = SpaceOf(r.Database)
}

// run runs the commands. It checks the limits after each, before copies of values add up.
func (tx *Tx) run(replies []message.Reply) Outcome {
	commands := tx.request.Commands
	answerBytes, items := 0, 0
	for i, args := range commands {
		reply, err := tx.runCommand(Lookup(args[0]), args)
		if tx.failure != nil || len(tx.scripts.undeclared) == maxIncompleteScripts {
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

// runCommand runs a command, with the dates of its first key.
func (tx *Tx) runCommand(spec *Spec, a args) (reply, error) {
	tx.dayOffset = tx.now.DayOffset
	if tx.outer != nil || tx.remote != nil {
		tx.dayOffset = tx.dayOffsetOf(spec.FirstKey(a))
	}
	r, err := spec.Run(tx, a)
	if len(tx.pages.opened) > 0 {
		tx.closeCollections()
	}
	return r, err
}

// replyBytes returns the size with which a reply counts against the limit of the answer.
func replyBytes(r *message.Reply) int {
	if r.Result != nil {
		return len(r.Result.Value)
	}
	return message.Size(*r)
}

func countItems(r reply) int {
	n := len(r.Items)
	for _, item := range r.Items {
		n += countItems(item)
	}
	return n
}

// checkLimits returns an error if the log entry or the answer has become too large.
func (tx *Tx) checkLimits(answerBytes, items int) error {
	if tx.changes && tx.written > maxEntry {
		return errEntry(tx.written)
	}
	if items > message.MaxItems {
		return datatype.ErrManyItems
	}
	limit := MaxAnswerBytes
	if tx.request.Operations {
		limit = api.MaxAnswerBytes
	}
	if answerBytes > limit {
		return api.Errorf(api.CodeTooLarge, "commands: the answer would have at least %d bytes, at most %d are allowed: use smaller batches", answerBytes, limit)
	}
	return nil
}

// refuse returns an outcome that only deletes expired items.
func (tx *Tx) refuse(err error) Outcome {
	e, ok := errors.AsType[*api.Error](err)
	if !ok {
		e = refuse("%v", err)
	}
	return Outcome{Effects: tx.expired, Refused: e, ValidUntil: tx.validUntil}
}

func errEntry(size int) error {
	return api.Errorf(api.CodeTooLarge, "commands: the batch would write at least %d bytes, at most %d are allowed: "+
		"use smaller batches, or change a collection in parts", size, maxEntry)
}
