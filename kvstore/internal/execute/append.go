package execute

import (
	"errors"
	"fmt"
	"runtime/debug"

	"github.com/skshohagmiah/clusterkit/engine/partition"
)

// This file has the parts of step 4 that every [kind] of work uses. All need the lock of the log.

// logEnd returns the LSN of the last entry. It returns an error if the attempt's epoch has ended,
// because another primary may have changed the keys since the evaluation.
func (a *Attempt) logEnd() (uint64, error) {
	lsn, _, err := a.Log.Last(a.epoch)
	return lsn, err
}

// errOutdated is returned if a value that the request has read expired between the evaluation and
// the append. [Attempt.Begin] then evaluates the request again, and finds the value absent.
var errOutdated = errors.New("the evaluation is outdated")

func (a *Attempt) isOutdated() bool { return a.result.Outdated(a.Clock.Now()) }

// appendEntry adds the entry to the log, and records its writes as pending, so that later requests
// see them before the commit.
func (a *Attempt) appendEntry(entry []byte) (partition.Position, error) {
	defer a.stopOnPanic()
	at, err := a.Log.Append(entry)
	if err != nil {
		return at, err
	}
	a.Partition.pending.Appended(&a.result, at)
	a.Partition.absences.end(a.result.Effects())
	return at, nil
}

// subscribeToCommit sets a.commit if the replies depend on an entry that is not committed yet. That is
// the request's own entry or, for a read, the last entry whose write it has seen.
func (a *Attempt) subscribeToCommit() {
	if a.result.After > a.Log.Committed() {
		a.commit = a.Log.WaitFor(a.result.After)
	}
}

// stopOnPanic is deferred around an append. It stops the node after a panic, which may have left
// the replica half changed. The panic continues, so that the request fails too.
func (a *Attempt) stopOnPanic() {
	if value := recover(); value != nil {
		a.Log.Fail(fmt.Errorf("panic in the replication protocol: %v\n%s", value, debug.Stack()))
		panic(value)
	}
}
