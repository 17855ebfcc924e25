package replica

import (
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
)

// Transactions returns the table of the transactions across partitions that this partition takes
// part in. Only the primary has one. The first call after it has become the primary reads the table
// from the committed keys.
func (r *Replica) Transactions(t *task.Task) (*txn.Table, error) {
	epoch := r.Serving()
	if table := r.requests.Loaded(epoch); table != nil {
		return table, nil
	}
	loader := &env{Replica: r, pacer: pacer{task: t}}
	return r.requests.Transactions(new(loader.interfaces()), epoch)
}

// LoadedTransactions is like [Replica.Transactions], but returns nil instead of reading the table.
func (r *Replica) LoadedTransactions() *txn.Table { return r.requests.Loaded(r.Serving()) }

// addStep adds the entries of a transaction's step to the next [outbox.Flush].
//
// The engine counts the clients that are writing. If they are many, it delays the group commit to gather
// more entries. A transaction appends in several partitions, so it would look like many clients, and be
// delayed for nothing. JoinSame therefore adds its further entries without counting another client.
func (b *outbox) addStep(step *txn.Step, appended *engine.Outbox) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if step.Transaction() == b.lastTransaction {
		b.due.JoinSame(appended)
		return
	}
	b.due.Join(appended)
	b.lastTransaction = step.Transaction()
}
