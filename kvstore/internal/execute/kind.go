package execute

import (
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// kind has the parts of the procedure in which a [plainRequest] and a [transactionStep] differ.
type kind interface {
	// isSlow reports whether the work may hold its latches for seconds.
	isSlow() bool
	// lockWaiter returns what represents the work in the queues for the locks of transactions. It
	// returns nil if the work can skip them. The caller holds the latches.
	lockWaiter(a *Attempt) *txn.Waiter
	// mayWatch reports whether the work may be a client's WATCH: see [Absences].
	mayWatch() bool
	// append appends the effects in a.result to the log, if there are any, and sets a.commit.
	append(a *Attempt) error
	// replies returns the response to the sender of the work.
	replies(result *command.Execution) ([]message.Reply, error)
}

func kindOf(step *txn.Step) kind {
	if step != nil {
		return transactionStep{step}
	}
	return plainRequest{}
}
