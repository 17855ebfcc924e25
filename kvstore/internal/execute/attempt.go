package execute

import (
	"errors"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Attempt executes one request on one primary. The caller sets the exported fields, and calls
// [Attempt.Begin] and then [Attempt.Finish]. Between the two it may begin other requests. If this
// node turns out not to be the primary, the router retries with a new attempt, perhaps on another node.
//
// Invariant: an error other than [api.ErrOutcomeUnknown] means that the request has changed no
// value, and never will.
type Attempt struct {
	Env
	Partition *Partition
	Plan      *command.Plan
	// Replies is a buffer for the replies, which saves an allocation. It may be nil.
	Replies []message.Reply
	// Step is set if the plan is this partition's part of a transaction across partitions.
	Step *txn.Step
	// Barrier is set if the request must not take effect before an earlier write of its pipeline.
	Barrier Barrier

	kind kind
	// epoch is the period of this node as the primary in which the attempt began. The attempt fails
	// if that ends, because another primary may then have changed the keys.
	epoch uint64
	// transactions has the locks that transactions hold in this partition.
	transactions *txn.Table
	// result is what the evaluation has produced: the replies, the effects, and the LSN of the log
	// entry that must be committed before the replies may be sent.
	result command.Execution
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
// [command.Pending] ones, and both entries can be part of one group commit.
func (a *Attempt) Begin() (err error) {
	a.kind = kindOf(a.Step)
	a.epoch = a.Log.Serving()
	a.transactions, err = a.Partition.Transactions(&a.Env, a.epoch)
	if err != nil {
		return err
	}
	wait := a.Partition.waiter(&a.Env, a.epoch)

	// 1. Latch the keys, so that no other request evaluates them now.
	latches := a.Partition.latches.of(a.Plan.Touched(), a.fewLatches[:], a.kind.isSlow())
	if err := wait.forLatches(&latches); err != nil {
		return err
	}
	defer latches.release()

	// 2. Wait until no transaction has locked them.
	if queued := a.kind.lockWaiter(a); queued != nil {
		if err := wait.forIntents(a.transactions, queued, &latches); err != nil {
			return err
		}
	}
	if a.Barrier != nil {
		a.Barrier.Insert(a.epoch)
	}

	evaluator := newEvaluator(a)
	defer evaluator.close()
	for {
		// 3. Run the commands against everything in the log, committed or not: see [command.Tx.Evaluate].
		a.result, err = evaluator.runPlan()
		if err != nil {
			return err
		}

		// 4. Append their effects as one entry: see [plainRequest.append].
		err = a.kind.append(a)
		if !errors.Is(err, errOutdated) { // which means that a value has expired since step 3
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

// Finish takes steps 5 and 6. It returns the replies when no failover can undo what they report.
func (a *Attempt) Finish() ([]message.Reply, error) {
	// 5. Wait until every in-sync replica has on disk what the request wrote or saw.
	if a.commit != nil {
		wait := a.Partition.waiter(&a.Env, a.epoch)
		if err := wait.forCommit(a.commit, a.result.OutcomeUnknown()); err != nil {
			return nil, err
		}
	}

	// 6. A write needs no further proof that this node was still the primary, because the replicas
	// would have rejected its entry. A read needs the lease, or else must ask the other replicas.
	if a.result.IsRead() && !a.leased {
		if err := a.Log.Confirm(a.epoch); err != nil {
			return nil, err
		}
	}
	return a.kind.replies(&a.result)
}

// AwaitsCommit reports whether [Attempt.Finish] has to wait for the commit of a log entry. That is
// so if the request has written, or has read a write that was not committed yet.
func (a *Attempt) AwaitsCommit() bool { return a.commit != nil }
