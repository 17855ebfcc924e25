package execute

import (
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// transactionStep is the [kind] of work that is this partition's part of a transaction across
// partitions, such as locking its keys. Unlike a [plainRequest], it changes the table of transactions,
// and its log entry records that change.
type transactionStep struct{ step *txn.Step }

func (s transactionStep) isSlow() bool { return s.step.Large }

// mayWatch returns false, because a step only fetches keys, or checks the stamps of an earlier WATCH.
func (transactionStep) mayWatch() bool { return false }

// lockWaiter never returns nil. Even if no key is locked, [txn.Table.Enter] must validate the step.
func (s transactionStep) lockWaiter(a *Attempt) *txn.Waiter {
	return &txn.Waiter{Plan: a.Plan, Step: s.step}
}

// append appends the step's effects together with the transaction's records, such as an intent. These
// depend on the end of the log, so the entry can only be encoded under its lock.
func (s transactionStep) append(a *Attempt) error {
	s.step.EncodePiece()

	a.Log.Lock()
	defer a.Log.Unlock()
	logEnd, err := a.logEnd()
	if err != nil {
		return err
	}
	a.transactions.Effects(s.step, &a.result, logEnd)
	entry, err := a.Log.Encode(a.result.Effects())
	if err != nil {
		return err
	}
	if len(entry) > 0 {
		if a.isOutdated() {
			return errOutdated
		}
		if err := s.appendSpares(a); err != nil {
			return err
		}
		at, err := a.appendEntry(entry)
		if err != nil {
			return err
		}
		s.updateTable(a, at)
	}
	a.subscribeToCommit()
	return nil
}

// appendSpares appends entries that change nothing, only to use up positions in the log. The
// version of a value is a position in the log. When several requests of a group write the same key,
// their writes share one entry, but each needs a version of its own. So the step that locks the key
// first appends these spare entries, and the group uses their positions.
func (s transactionStep) appendSpares(a *Attempt) error {
	defer a.stopOnPanic()
	count, effects := s.step.SpareEntries()
	if count == 0 {
		return nil
	}
	entry, err := a.Log.Encode(effects)
	for i := 0; i < count && err == nil; i++ {
		_, err = a.Log.Append(entry)
	}
	return err
}

// updateTable applies the step to the table of transactions, once its entry is in the log.
func (s transactionStep) updateTable(a *Attempt, at partition.Position) {
	defer a.stopOnPanic()
	a.transactions.Appended(s.step, at, &a.Partition.pending)
}

func (s transactionStep) replies(result *command.Execution) ([]message.Reply, error) {
	return s.step.Answer(result)
}
