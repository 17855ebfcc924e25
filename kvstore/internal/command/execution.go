package command

import (
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file has the rules by which a primary executes batches of client
// commands: which state a batch sees, what must happen before the primary
// answers, and what the answer is if the primary role ends first. It uses no
// clock or I/O, so the simulator runs the same code as the server.
//
// A batch sees all entries that this primary has appended, including
// uncommitted ones. If the batch has effects, the primary appends them and
// answers when they are committed. A refused batch can have effects too: it
// deletes the expired items that it found, and its refusal may have to be
// remembered for a repetition.
//
// A read of one key need not see uncommitted entries, because their clients have
// no answers yet. So it does not wait for them, unless a pipeline has gone on after
// one of them: see [Pending.Placed].
//
// A batch without effects is a read. The primary waits until everything that
// the batch saw is committed. Then its lease must still cover the epoch, or
// every replica that may be in-sync must confirm the epoch. A refused batch and
// a repeated request can also be reads.
//
//	Evaluate --> has Effects: append, Appended --> After is committed ----------> Answer
//	        \--> has none --> After is committed, or 0 --> lease or confirmed --> Answer

// Execution is an evaluated batch whose answer may have to wait.
type Execution struct {
	// After is the LSN of the entry that must be committed before the answer is
	// sent: the batch's own entry, or the last entry that the batch saw. 0 means
	// that there is no such entry.
	After uint64

	outcome  Outcome
	appended bool
}

// Evaluator evaluates one batch at a time. The zero value is ready to use. It can be used again
// when the effects of its last batch have been copied.
type Evaluator struct {
	// SeesPending makes even a read of one key see the pending writes.
	SeesPending bool

	tx      Tx
	pending *Pending
	// Source is the committed state.
	Source
	clock, saw uint64
}

// Evaluate evaluates a batch against the pending writes and the committed state, and appends its
// replies to dst. If the execution has Effects, the caller must append them, and call
// [Pending.Appended], before another batch with one of its keys is evaluated. Errors are those of
// committed, and an error if a remembered answer cannot be decoded.
func (e *Evaluator) Evaluate(b *Plan, now Time, p *Pending, committed Source, dst []message.Reply) (Execution, error) {
	e.pending, e.Source, e.clock, e.saw = p, committed, now.Clock, 0
	outcome, err := e.tx.Evaluate(b, now, e, dst)
	return Execution{After: e.saw, outcome: outcome}, err
}

// Item implements [command.Source]. It looks at the pending writes first, because a commit moves a
// write from there to the committed state.
func (e *Evaluator) Item(key []byte, want Want) (Item, error) {
	w, pending, placed := e.pending.last(key)
	if !pending || !want.Latest && !placed && !e.SeesPending {
		// The deletion of an expired value would undo the pending write.
		if item, err := e.Source.Item(key, want); err != nil || !pending || !item.Expired(e.clock) {
			return item, err
		}
	}
	e.saw = max(e.saw, w.at.LSN)
	return ItemOf(w.effect, w.at), nil
}

// Effects returns the effects of the batch, which form one log entry. It is empty
// if the batch has no effects.
func (x *Execution) Effects() []effect.Effect { return x.outcome.Effects }

// SetEffects replaces the effects. Package txn adds its records in this way.
func (x *Execution) SetEffects(effects []effect.Effect) { x.outcome.Effects = effects }

// Outdated reports whether a value that the batch saw has expired by this time. The caller then
// evaluates the batch again and appends nothing, because a scan may have found the value absent.
func (x *Execution) Outdated(clock uint64) bool { return clock >= x.outcome.ValidUntil }

// Appended records that the effects of x were appended to the log at this
// position.
func (p *Pending) Appended(x *Execution, at partition.Position) {
	x.outcome.Written(at)
	x.appended, x.After = true, at.LSN
	p.add(at, x.outcome.Effects)
}

// IsRead reports whether the batch only read what other batches wrote. Such an
// answer needs proof that this node was still the primary: a lease that covers
// the epoch of the evaluation, or confirmations of that epoch that were
// requested after the evaluation.
func (x *Execution) IsRead() bool { return !x.appended }

// OutcomeUnknown reports whether the batch may still be executed if the primary
// gives up before After is committed. The client must then get an error that
// says so. If it returns false, the batch is certainly not executed.
func (x *Execution) OutcomeUnknown() bool { return x.appended && x.outcome.Changes }

// Answers returns the answers to the members of a [command.Group].
func (x *Execution) Answers() []Response { return x.outcome.Responses }

// Answer returns the replies to the batch, or the reason why it was refused.
func (x *Execution) Answer() ([]message.Reply, error) {
	if x.outcome.Rejected != nil {
		return nil, x.outcome.Rejected
	}
	return x.outcome.Replies, nil
}
