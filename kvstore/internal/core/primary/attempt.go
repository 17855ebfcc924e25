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
// [Attempt.Begin] and then [Attempt.Finish]. Between the two it may begin other requests. If this
// node turns out not to be the primary, the router makes another attempt, perhaps on another node.
//
// Invariant: an error other than [api.ErrOutcomeUnknown] means that the request has changed no
// value, and never will.
type Attempt struct {
	Env
	Partition *Partition
	Plan      *command.Plan
	// Step is set if the request is this partition's part of a transaction across partitions, such
	// as locking its keys. It is nil for an ordinary request.
	Step *txn.Step
	// Replies is a buffer for the replies, which saves an allocation. It may be nil.
	Replies []message.Reply
	// FollowsWrite is set if the request comes after a write of the same pipeline in another partition,
	// which some copy may not have received yet: see [Log.CommitAfterPipeline].
	FollowsWrite bool

	// epoch is the period of this node as the primary in which the attempt began. The attempt fails
	// if that ends, because another primary may then have changed the keys.
	epoch uint64
	// result is what the evaluation has produced: the replies, the effects, and the LSN of the log
	// entry that must be committed before the replies may be sent.
	result execute.Execution
	// commit receives nil when the entry at result.After is committed, or an error if this node
	// stops being the primary first. The channel is nil if there is no entry to wait for.
	commit <-chan error
	// leased is set if the request only read, and this node's lease was valid after the reading.
	// Then no other primary can have had a newer value, and Finish need not ask the other replicas.
	leased bool
	// fewLatches is the memory for the [latches] of a request with one or two keys, so that most
	// requests need no allocation for them.
	fewLatches [2]latch
}

// Begin takes steps 1 to 4 of the package's procedure: it evaluates the request, and appends its
// writes to the log in memory. After an error, nothing was executed.
//
// Begin releases the latches of the keys when it returns, which is before the commit. So the next
// request for the same key need not wait for the disks. It sees this write among the
// [execute.Pending] ones, and both entries can share one fsync.
func (a *Attempt) Begin() error {
	a.epoch = a.Log.Serving()
	table, err := a.Partition.Transactions(&a.Env, a.epoch)
	if err != nil {
		return err
	}

	// 1. Latch the keys, so that no other request evaluates them now.
	latches := a.Partition.latches.of(a.Plan.Touched(), a.fewLatches[:])
	latches.large = a.Step != nil && a.Step.Large
	if err := a.awaitLatches(&latches); err != nil {
		return err
	}
	defer latches.release()

	// 2. Wait until no transaction has locked them.
	if err := a.awaitIntents(table, &latches); err != nil {
		return err
	}

	if a.FollowsWrite {
		// The request takes effect when that write is committed. So it must see all writes that are in this
		// log now, and no later one may be committed before.
		a.Log.CommitAfterPipeline(a.epoch)
	}
	evaluator := newEvaluator(a)
	defer evaluator.close()
	for {
		// 3. Run the commands against everything in the log, committed or not.
		a.result, err = evaluator.evaluate()
		if err != nil && a.Log.Serving() != a.epoch {
			// The pending writes were dropped when this node stopped being the primary. A collection, such as
			// a large hash, is stored under several keys. The evaluation may have read some with these writes
			// and some without, and then wrongly reported the collection as damaged.
			return ErrNotServing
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

	// Step 6, the proof that this node is still the primary, may come at any time after the
	// evaluation. With a valid lease it costs nothing, so it is done here.
	a.leased = a.result.IsRead() && a.Log.Leased(a.epoch)
	return nil
}

// Finish waits until the request may be answered, and returns the answer.
func (a *Attempt) Finish() ([]message.Reply, error) {
	// 5. Wait until every in-sync replica has on disk what the request wrote or saw.
	if err := a.awaitCommit(); err != nil {
		return nil, err
	}

	// 6. A write needs no further proof that this node was still the primary, because the replicas
	// would have refused its entry. A read needs the lease, or else must ask the other replicas.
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

// behindLargeMillis is how long a request waits for a key that a large request uses, before it fails
// with [txn.ErrBehindLarge]. That must come before any timeout on its way, whose error would not tell the
// client's node to give it more time.
const behindLargeMillis = 200

// awaitLatches takes the [latches] of the keys. While the request waits for a large one, it holds none, so
// that the requests for its other keys do not wait too.
func (a *Attempt) awaitLatches(latches *latchSet) error {
	err := latches.acquire(a.Task)
	if err == nil {
		return nil
	}
	giveUp := a.Clock.Now() + behindLargeMillis
	for txn.IsBehindLarge(err) && a.Clock.Now() < giveUp && a.Task.Sleep() {
		err = latches.acquire(a.Task)
	}
	if errors.Is(err, errTimedOut) {
		return ErrLate(int(a.Partition.id))
	}
	return err
}

// awaitIntents returns when no transaction across partitions holds a lock, called an intent, that
// conflicts with this request. The caller holds the [latches] of the keys, and holds them again if there
// is no error. They are released while the request waits, because the transaction that it waits for may
// need them, for example to repeat a [txn.Lock] whose answer was lost.
func (a *Attempt) awaitIntents(table *txn.Table, latches *latchSet) error {
	if a.Step == nil && table.Free() {
		return nil
	}
	waiter := &txn.Waiter{Plan: a.Plan, Step: a.Step, Wake: a.Task.Waker().Wake}
	defer table.Leave(waiter)
	began := a.Clock.Now()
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
		if waiter.BehindLarge() && a.Clock.Now() >= began+behindLargeMillis {
			return txn.ErrBehindLarge
		}
		if !a.Task.Sleep() {
			if waiter.BehindLarge() {
				return txn.ErrBehindLarge
			}
			return errLocked(a.Partition.id)
		}
		if a.Log.Serving() != a.epoch {
			return ErrNotServing
		}
		if err := a.awaitLatches(latches); err != nil {
			return err
		}
	}
}

// errOutdated is returned if a value that the request has read expired between the evaluation and
// the append. [Attempt.Begin] then evaluates the request again, and finds the value absent.
var errOutdated = errors.New("the evaluation is outdated")

// append appends the request's effects to the log, if it has any. It then sets a.commit, so that
// Finish can wait for the entry at result.After. That is the request's own entry or, for a read,
// the last uncommitted entry whose write it has seen.
func (a *Attempt) append(table *txn.Table) error {
	result := &a.result
	if a.Step == nil && result.After == 0 && len(result.Effects()) == 0 {
		return nil // a read of committed values
	}

	// Encoding copies the values, which takes time, so it happens before the log is locked. A step
	// of a transaction cannot do that: package txn completes its effects under the lock.
	var entry []byte
	var err error
	if a.Step == nil {
		entry, err = a.Log.Encode(result.Effects())
		if err != nil {
			return err
		}
	} else {
		a.Step.EncodePiece()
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

// appendEntry adds the entry to the log, and records its writes as pending, so that later requests
// see them before the commit. The caller holds the lock of the log.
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

// appendSpares appends entries that change nothing, only to use up positions in the log. The
// version of a value is a position in the log. When several requests of a group write the same key,
// their writes share one entry, but each needs a version of its own. So the step that locks the key
// first appends these spare entries, and the group uses their positions.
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

// stopOnPanic is deferred around an append. It stops the node after a panic, which may have left
// the replica half changed. The panic continues, so that the request fails too.
func (a *Attempt) stopOnPanic() {
	if value := recover(); value != nil {
		a.Log.Fail(fmt.Errorf("panic in the replication protocol: %v\n%s", value, debug.Stack()))
		panic(value)
	}
}

// awaitCommit returns nil when the entry on which the answer depends is committed. It fails if the
// time runs out, or if this node stops being the primary. If the entry has the request's own
// writes, the error is then "outcome unknown", because this or the next primary may still commit
// it.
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
