package primary

import (
	"errors"
	"fmt"
	"runtime/debug"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/execute"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Attempt executes one request on one primary. The caller sets the exported fields, and calls
// [Attempt.Begin] and then [Attempt.Finish]. Between the two it may begin other requests.
//
// Invariant: an error other than [api.ErrOutcomeUnknown] means that the request has changed no
// value, and never will.
type Attempt struct {
	Env
	Partition *Partition
	Plan      *command.Plan
	// Step is set if the request is a step of a transaction.
	Step *txn.Step
	// Replies is optional memory for the replies.
	Replies []message.Reply

	// epoch is the one in which the attempt began. Nothing is appended or answered in another.
	epoch uint64
	// result has the replies, the effects, and the entry on which they depend.
	result execute.Execution
	// commit receives the fate of that entry. It is nil if the entry was committed already.
	commit <-chan error
	// leased is set if the request is a read, and the lease was valid after its evaluation.
	leased bool
	// fewLatches spares most requests an allocation.
	fewLatches [2]latch
}

// Begin gives the request its place in the log. After an error, nothing was executed.
//
// The latches are free again before the commit. So the next write of the same key sees this one as
// pending, and both share one write to the disks.
func (a *Attempt) Begin() error {
	a.epoch = a.Log.Serving()
	table, err := a.Partition.Transactions(&a.Env, a.epoch)
	if err != nil {
		return err
	}

	// 1. Latch the keys, so that no other request evaluates them now.
	latches := a.Partition.latches.of(a.Plan.Touched(), a.fewLatches[:])
	if !latches.acquire(a.Task) {
		return ErrLate(int(a.Partition.id))
	}
	defer latches.release()

	// 2. Wait until no transaction has locked them.
	if err := a.awaitIntents(table, &latches); err != nil {
		return err
	}

	evaluator := newEvaluator(a)
	defer evaluator.close()
	for {
		// 3. Run the commands against everything in the log, committed or not.
		a.result, err = evaluator.evaluate()
		if err != nil && a.Log.Serving() != a.epoch {
			return ErrNotServing // the pending writes are gone, so pages may not have fitted their head
		}
		if err != nil {
			return err
		}

		// 4. Append their effects as one entry.
		err = a.append(table)
		if !errors.Is(err, errOutdated) {
			break
		}
	}
	if err != nil {
		return err
	}

	// Step 6 may come at any time after the evaluation. With a valid lease, it is done here.
	a.leased = a.result.IsRead() && a.Log.Leased(a.epoch)
	return nil
}

// Finish waits until the request may be answered, and returns the answer.
func (a *Attempt) Finish() ([]message.Reply, error) {
	// 5. Wait until every in-sync replica has on disk what the request wrote or saw.
	if err := a.awaitCommit(); err != nil {
		return nil, err
	}

	// 6. A commit proves that this node was still the primary. A read needs the lease for that, or
	// else the word of the other replicas.
	if a.result.IsRead() && !a.leased {
		if err := a.Log.Confirm(a.epoch); err != nil {
			return nil, err
		}
	}

	if a.Step != nil {
		return a.Step.Answer(&a.result)
	}
	return a.result.Answer()
}

// awaitIntents returns when no transaction has locked the keys. The caller holds the latches, and
// still does if there is no error. They are free while the request waits.
func (a *Attempt) awaitIntents(table *txn.Table, latches *latchSet) error {
	if a.Step == nil && table.Free() {
		return nil
	}
	waiter := &txn.Waiter{Plan: a.Plan, Step: a.Step, Wake: a.Task.Waker().Wake}
	defer table.Leave(waiter)
	for {
		entered, err := table.Enter(waiter)
		if entered {
			return nil
		}
		latches.release()
		if errors.Is(err, txn.ErrOtherEpoch) {
			return ErrNotServing
		}
		if err != nil {
			return err
		}
		if !a.Task.Sleep() {
			return errLocked(a.Partition.id)
		}
		if a.Log.Serving() != a.epoch {
			return ErrNotServing
		}
		if !latches.acquire(a.Task) {
			return ErrLate(int(a.Partition.id))
		}
	}
}

// errOutdated is returned if a value has expired while its request was evaluated.
var errOutdated = errors.New("the evaluation is outdated")

// append appends the effects, if there are any. It then prepares the wait for the entry at
// result.After: the request's own, or else the last pending one that it has read.
func (a *Attempt) append(table *txn.Table) error {
	result := &a.result
	if a.Step == nil && result.After == 0 && len(result.Effects()) == 0 {
		return nil // a read of committed values
	}

	// Encoding copies the values, so it happens before the lock if it can.
	var entry []byte
	var err error
	if a.Step == nil {
		entry, err = a.Log.Encode(result.Effects())
		if err != nil {
			return err
		}
	}

	a.Log.Lock()
	defer a.Log.Unlock()
	logEnd, _, err := a.Log.Last(a.epoch)
	if err != nil {
		return err // the keys may have changed under another primary
	}
	if a.Step != nil {
		table.Effects(a.Step, result, logEnd)
		entry, err = a.Log.Encode(result.Effects())
		if err != nil {
			return err
		}
	}
	if len(entry) > 0 {
		if result.Outdated(a.Clock.Now()) {
			return errOutdated
		}
		if err := a.appendEntry(table, entry); err != nil {
			return err
		}
	}
	if result.After > a.Log.Committed() {
		a.commit = a.Log.WaitFor(result.After)
	}
	return nil
}

// appendEntry adds the entry to the log, and shows it to later requests. The caller holds the lock.
func (a *Attempt) appendEntry(table *txn.Table, entry []byte) error {
	defer a.stopOnPanic()
	if err := a.appendSpares(); err != nil {
		return err
	}
	at, err := a.Log.Append(entry)
	if err != nil {
		return err
	}
	pending := &a.Partition.pending
	pending.Appended(&a.result, at)
	a.Partition.absences.end(a.result.Effects())
	if a.Step != nil {
		table.Appended(a.Step, at, pending)
	}
	return nil
}

// appendSpares appends the entries whose positions a group uses as versions.
func (a *Attempt) appendSpares() error {
	if a.Step == nil {
		return nil
	}
	count, effects := a.Step.SpareEntries()
	if count == 0 {
		return nil
	}
	entry, err := a.Log.Encode(effects)
	for i := 0; i < count && err == nil; i++ {
		_, err = a.Log.Append(entry)
	}
	return err
}

// stopOnPanic stops the node, because a panic may have left the replica half changed. The panic
// continues, so that the request fails too.
func (a *Attempt) stopOnPanic() {
	if value := recover(); value != nil {
		a.Log.Fail(fmt.Errorf("panic in the replication protocol: %v\n%s", value, debug.Stack()))
		panic(value)
	}
}

// awaitCommit returns nil when the entry on which the answer depends is committed. If the request
// itself is in that entry and gives up, another primary may still commit it.
func (a *Attempt) awaitCommit() error {
	if a.commit == nil {
		return nil
	}
	err := await(a.Task, a.commit)
	switch {
	case err == nil:
		return nil
	case a.result.OutcomeUnknown():
		return errOutcomeUnknown(a.Partition.id, err)
	case errors.Is(err, errTimedOut):
		return errUnacknowledged(a.Partition.id)
	default:
		return ErrNotServing
	}
}

// await returns what a channel from [Log.WaitFor] receives, or errTimedOut.
func await(task Task, commit <-chan error) error {
	for len(commit) == 0 {
		if !task.Sleep() {
			return errTimedOut
		}
	}
	return <-commit
}
