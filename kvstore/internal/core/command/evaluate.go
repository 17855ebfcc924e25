package command

import (
	"errors"
	"math"

	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command/datatype"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

const (
	// maxEntry limits a log entry, which the storage must be able to write in one transaction.
	maxEntry = 2 << 20
	// MaxAnswerBytes limits the replies to one request.
	MaxAnswerBytes = maxLoaded
)

// Outcome is the result of evaluating a request.
type Outcome struct {
	// Effects are the effects of the request, and empty if it only reads. A refused
	// request still deletes the expired items that it found and remembers its
	// answer, because its refusal depends on them.
	Effects []effect.Effect
	// Refused is the reason why the request is not executed, or nil if it is.
	Refused *api.Error
	// Changes reports whether Effects include any change that the client asked for.
	Changes bool
	// Replies has one reply per command. Versions that the request itself creates
	// are missing until [Outcome.Written] fills them in.
	Replies []message.Reply
	// Answers takes the place of Replies and Refused for a [Group]. It has one for each member.
	Answers []Answer
	// ValidUntil is when the first value expires that the request has seen.
	ValidUntil uint64

	unversioned []*api.Result
}

// Written fills in the versions that the request creates, once the position of
// its log entry is known.
func (o *Outcome) Written(at partition.Position) {
	if len(o.unversioned) == 0 {
		return
	}
	version := Version(at)
	for _, r := range o.unversioned {
		r.Version = version
	}
}

// Evaluate computes what a request does, and appends its replies to dst. It reads only keys on
// which the result depends. Errors are those of the source, and an error if a remembered answer
// cannot be decoded.
func (tx *Tx) Evaluate(plan *Plan, now Time, source Source, dst []message.Reply) (Outcome, error) {
	*tx = Tx{
		plan:         plan,
		source:       source,
		methods:      plan.Methods,
		remote:       plan.Remote,
		now:          now,
		latest:       !plan.readsOneKey(),
		keepsExpired: plan.KeepsExpired,
		space:        SpaceOf(plan.Database),
		validUntil:   math.MaxUint64,
	}
	for _, key := range plan.sweep {
		tx.read(tx.storedEntry(key), false) // a read deletes an expired value
	}
	tx.fetchAll(plan.fetch, plan.budget)
	if plan.pages != nil {
		return Outcome{}, tx.fetchPages(plan.pages)
	}
	for _, key := range plan.purge {
		tx.writePage(effect.Effect{Kind: effect.Delete, Key: key})
	}
	for _, marker := range plan.abandon {
		tx.abandon(marker)
	}
	if plan.repair != nil {
		tx.repair(plan.repair)
	}
	if plan.Members != nil {
		return tx.runGroup()
	}
	if plan.memory != nil {
		return tx.runOnce(dst)
	}
	outcome := tx.run(dst)
	return outcome, tx.failure
}

// readsOneKey reports whether the plan is a client's read of at most one key. See [Want.Latest].
func (p *Plan) readsOneKey() bool {
	return !p.Writes && len(p.Keys) <= 1 && p.sweep == nil && p.fetch == nil && p.Remote == nil && p.Members == nil
}

// run runs the commands. It checks the limits after each, before copies of values add up.
func (tx *Tx) run(replies []message.Reply) Outcome {
	commands := tx.plan.Commands
	answerBytes, items := 0, 0
	for i, args := range commands {
		reply, err := tx.runCommand(Lookup(args[0]), args)
		if tx.failure != nil || len(tx.undeclared) == maxGuesses {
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
	tx.markAbandoned()
	return Outcome{
		Effects:     tx.effects,
		Changes:     tx.changes,
		Replies:     replies,
		ValidUntil:  tx.validUntil,
		unversioned: tx.unversioned,
	}
}

// replyBytes returns the size with which a reply counts against the limit of the answer.
func replyBytes(r *message.Reply) int {
	if r.Result != nil {
		return len(r.Result.Value)
	}
	return message.Size(*r)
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
	if tx.plan.Operations {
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
