package execute

import (
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// plainRequest is the [kind] of work that concerns only this partition, such as a SET, a GET, or the
// deletion of expired values.
type plainRequest struct{}

func (plainRequest) isSlow() bool { return false }

func (plainRequest) mayWatch() bool { return true }

func (plainRequest) lockWaiter(a *Attempt) *txn.Waiter {
	if a.transactions.Free() {
		return nil
	}
	return &txn.Waiter{Plan: a.Plan}
}

// append appends the request's effects to the log as one entry, if it has any.
func (plainRequest) append(a *Attempt) error {
	if a.result.After == 0 && len(a.result.Effects()) == 0 {
		return nil // a read of committed values
	}
	// Encoding copies the values, which takes time, so it happens before the log is locked.
	entry, err := a.Log.Encode(a.result.Effects())
	if err != nil {
		return err
	}

	a.Log.Lock()
	defer a.Log.Unlock()
	if _, err := a.logEnd(); err != nil {
		return err
	}
	if len(entry) > 0 {
		if a.isOutdated() {
			return errOutdated
		}
		if _, err := a.appendEntry(entry); err != nil {
			return err
		}
	}
	a.subscribeToCommit()
	return nil
}

func (plainRequest) replies(result *command.Execution) ([]message.Reply, error) {
	return result.Answer()
}
