package command

import (
	"errors"
	"math"

	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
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
func (tx *Tx) Evaluate(r *Plan, now Time, source Source, dst []message.Reply) (Outcome, error) {
	*tx = Tx{request: r, source: source, methods: r.Methods, remote: r.Remote, now: now, latest: r.Writes || len(r.Keys) > 1 || r.sweep != nil || r.fetch != nil, validUntil: math.MaxUint64}
	tx.keepsExpired = r.KeepsExpired
	tx.space = SpaceOf(r.Database)
	for _, key := range r.sweep {
		tx.read(tx.entry(key[0], key[1:]), false)
	}
	tx.fetchAll(r.fetch, r.budget)
	if r.memory == nil {
		return tx.run(r, dst), tx.failure
	}
	before, err := source.Item(r.memory, Want{Value: true, Latest: true})
	switch {
	case err != nil:
		return Outcome{}, err
	case before.Found && !before.Expired(now.Clock):
		return recall(r, before)
	}
	// Outcomes without effects are remembered too. An earlier attempt of this request
	// may still be in flight, and it must get the same answer.
	o := tx.run(r, dst)
	remember := effect.Effect{Kind: effect.Set, Key: r.memory, Value: o.memory(r), Expires: now.Clock + api.RememberedFor}
	if size := tx.written + cost(remember); o.Refused == nil && size > maxEntry {
		o = tx.refuse(api.Errorf(api.CodeTooLarge, "commands: the batch would write at least %d bytes with the answer that is stored for its request ID, at most %d are allowed: "+
			"use smaller batches, and head in place of get", size, maxEntry))
		remember.Value = o.memory(r)
	}
	o.Effects = append(o.Effects, remember)
	return o, tx.failure
}

// run runs the commands. It checks the limits after each, before copies of values add up.
func (tx *Tx) run(r *Plan, replies []message.Reply) Outcome {
	answer, maxAnswer := 0, MaxAnswerBytes
	if r.Operations {
		maxAnswer = api.MaxAnswerBytes
	}
	for i, args := range r.Commands {
		reply, err := Lookup(args[0]).Run(tx, args)
		if reply.Result != nil {
			answer += len(reply.Result.Value)
		} else {
			answer += message.Size(reply)
		}
		switch {
		case tx.failure != nil:
			return Outcome{}
		case tx.refusal != nil:
			err = tx.refusal
		case err != nil:
		case tx.changes && tx.written > maxEntry:
			err = errEntry(tx.written)
		case answer > maxAnswer:
			err = api.Errorf(api.CodeTooLarge, "commands: the answer would have at least %d bytes, at most %d are allowed: use smaller batches", answer, maxAnswer)
		}
		if err != nil {
			return tx.refuse(blame(err, i, len(r.Commands)))
		}
		replies = append(replies, reply)
	}
	return Outcome{Effects: tx.effects, Changes: tx.changes, Replies: replies, ValidUntil: tx.validUntil, unversioned: tx.unversioned}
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
	return api.Errorf(api.CodeTooLarge, "commands: the batch would write at least %d bytes, at most %d are allowed: use smaller batches", size, maxEntry)
}
