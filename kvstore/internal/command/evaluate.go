package command

import (
	"math"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Outcome is the result of evaluating a [Plan]: the writes for the log, and the replies for the client.
type Outcome struct {
	// Effects are the writes that the primary must append to the log. Even a request that only reads,
	// or is rejected, can have some. It deletes the expired values that it has found, because its
	// response relies on their absence. And a rejected write with an ID stores its idempotency record.
	Effects []effect.Effect
	// Rejected is the reason why the request is not executed, or nil if it is.
	Rejected *api.Error
	// Changes reports whether Effects include any change that the client asked for.
	Changes bool
	// Replies has one reply for each command. If a reply reports the version of a value that this
	// request writes, that version is missing until [Outcome.Written] fills it in.
	Replies []message.Reply
	// Responses is set in place of Replies and Rejected if the work is a [Group]. It has one response for
	// each member.
	Responses []Response
	// ValidUntil is the earliest expiry, on the cluster's clock, among the values that were read. From
	// then on the outcome is out of date, and the primary must evaluate the plan again instead of
	// appending the effects.
	ValidUntil uint64

	// unversioned are the results in the replies whose version [Outcome.Written] fills in.
	unversioned []*api.Result
}

// Written completes the replies after the primary has appended the effects at a position of the log.
// That position is the version of the values that the request has written, so the replies could not
// report it earlier.
func (o *Outcome) Written(at partition.Position) {
	if len(o.unversioned) == 0 {
		return
	}
	version := Version(at)
	for _, r := range o.unversioned {
		r.Version = version
	}
}

// Evaluate computes what a plan does to the keys in source, and appends its replies to dst. It changes
// nothing but tx and [Host.Memory], and reads only keys on which the result depends.
//
// A request that a command rejects is no error here: see [Outcome.Rejected]. An error means that there
// is no outcome. For example, the source has failed, stored data are corrupt, a script has used keys
// that it has not declared, or the members of a [Group] are too large to run together.
func (tx *Tx) Evaluate(plan *Plan, now Time, source Source, dst []message.Reply) (Outcome, error) {
	*tx = Tx{
		inherited:  inherited{host: &plan.Host, now: now, dayOffset: now.DayOffset, limits: &limits.Small},
		source:     source,
		latest:     true,
		validUntil: math.MaxUint64,
	}
	use := plan.quotaUse()
	if use != countsNothing {
		tx.memory.claim = plan.Host.Memory
	}
	outcome, err := plan.Work.evaluate(tx, dst)
	tx.pages.budget.Close()
	if use != countsNothing {
		err = tx.keepResult(use, &outcome, err)
	}
	return outcome, err
}

// outcome ends an evaluation that was not rejected, and returns its effects with the replies.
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
