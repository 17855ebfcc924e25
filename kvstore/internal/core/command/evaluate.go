package command

import (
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
	// Answers is set in place of Replies and Refused if the work is a [Group]. It has one answer for
	// each member.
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

// Evaluate computes what a plan does, and appends its replies to dst. It reads only keys on
// which the result depends. Errors are those of the source, and an error if a remembered answer
// cannot be decoded.
func (tx *Tx) Evaluate(plan *Plan, now Time, source Source, dst []message.Reply) (Outcome, error) {
	*tx = Tx{
		inherited:  inherited{host: &plan.Host, now: now},
		source:     source,
		latest:     true,
		validUntil: math.MaxUint64,
	}
	return plan.Work.evaluate(tx, dst)
}

// outcome ends a transaction that was not refused, and returns its effects with the replies.
func (tx *Tx) outcome(replies []reply) Outcome {
	tx.markAbandoned()
	return Outcome{
		Effects:     tx.effects,
		Changes:     tx.changes,
		Replies:     replies,
		ValidUntil:  tx.validUntil,
		unversioned: tx.unversioned,
	}
}
