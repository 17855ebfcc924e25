package replica

import (
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
)

// startLarge is [Attempt.Start] for a step of a large request. That may take seconds, so it runs on a
// goroutine of its own. It also meets backpressure earlier than other writes: it waits while the storage
// is behind, so that it leaves memory for them.
func (a *Attempt) startLarge(r *Replica, job *Job) error {
	job.Task.Leave()
	defer job.Task.Return()
	writes := job.Plan.Writes || job.Step.Kind == txn.Finish
	// A Decide does not wait. It might then append just before its deadline, with an unknown outcome.
	if writes && job.Step.Kind != txn.Decide {
		r.node.applier.awaitRoom(job.Context, job.Deadline, largeTables)
	}
	return a.start(r, job)
}

// Quiesce implements the engine's State, so that a planned handover waits for the large requests that this
// replica coordinates.
func (r *Replica) Quiesce() bool {
	table := r.LoadedTransactions()
	return table == nil || table.Quiesce()
}
