// Package execute has the rules by which a primary executes batches of client
// commands: which state a batch sees, what must happen before the primary
// answers, and what the answer is if the primary role ends first. It uses no
// clock, lock or I/O, so the simulator runs the same code as the server.
//
// A batch sees all entries that this primary has appended, including
// uncommitted ones. If the batch has effects, the primary appends them and
// answers when they are committed. A refused batch can have effects too: it
// deletes the expired items that it found, and its refusal may have to be
// remembered for a repetition.
//
// A batch without effects is a read. The primary waits until everything that
// the batch saw is committed. Then its lease must still cover the epoch, or
// every replica that may be in-sync must confirm the epoch. A refused batch and
// a repeated request can also be reads.
//
//	Evaluate --> has Ops: append, Appended --> After is committed ----------> Answer
//	        \--> has none --> After is committed, or 0 --> lease or confirmed --> Answer
package execute

import (
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/op"
)

// Committed is the committed state of a partition.
type Committed interface {
	// Item returns the state of a key, which must be encoded by [command.UserKey]
	// or be from [command.Keys]. An error ends the evaluation. [command.ErrRetry]
	// asks the caller to evaluate the batch again.
	Item(key []byte) (command.Item, error)
}

// Execution is an evaluated batch whose answer may have to wait.
type Execution struct {
	// After is the LSN of the entry that must be committed before the answer is
	// sent: the batch's own entry, or the last entry that the batch saw. 0 means
	// that there is no such entry.
	After uint64

	outcome  command.Outcome
	appended bool
}

// Evaluate evaluates a batch against the pending writes and the committed
// state. clock is the partition's clock in milliseconds. If the execution has
// Ops, the caller must append them, and call [Pending.Appended], before it
// evaluates another batch. Errors are those of committed, and an error if a
// remembered answer cannot be decoded.
func (p *Pending) Evaluate(b api.Batch, clock uint64, committed Committed) (Execution, error) {
	return p.evaluate(committed, func(look command.Look) (command.Outcome, error) { return command.Evaluate(b, clock, look) })
}

// Expire is like Evaluate, for the deletion of those keys that have expired. The keys are
// encoded for the log.
func (p *Pending) Expire(keys [][]byte, clock uint64, committed Committed) (Execution, error) {
	return p.evaluate(committed, func(look command.Look) (command.Outcome, error) { return command.Expire(keys, clock, look) })
}

func (p *Pending) evaluate(committed Committed, evaluate func(command.Look) (command.Outcome, error)) (Execution, error) {
	var saw uint64
	outcome, err := evaluate(func(key []byte) (command.Item, error) {
		if w, ok := p.keys[string(key)]; ok {
			saw = max(saw, w.at.LSN)
			return w.item(), nil
		}
		return committed.Item(key)
	})
	return Execution{After: saw, outcome: outcome}, err
}

// Ops returns the effects of the batch, which form one log entry. It is empty
// if the batch has no effects.
func (x *Execution) Ops() []op.Op { return x.outcome.Ops }

// Appended records that the effects of x were appended to the log at this
// position.
func (p *Pending) Appended(x *Execution, at partition.Position) {
	x.outcome.Written(at)
	x.appended, x.After = true, at.LSN
	p.add(at, x.outcome.Ops)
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

// Answer returns the results of the batch, or the reason why it was refused.
func (x *Execution) Answer() ([]api.Result, error) {
	if x.outcome.Refused != nil {
		return nil, x.outcome.Refused
	}
	return x.outcome.Results, nil
}
