package primary

import "github.com/skshohagmiah/clusterkit/kvstore/internal/core/execute"

// A caller may go on between [Attempt.Begin] and [Attempt.Finish]. These methods tell it how far the
// request is.

// Epoch returns the epoch in which the attempt began.
func (a *Attempt) Epoch() uint64 { return a.epoch }

// Result returns the evaluated request. Its replies must not reach a client before [Attempt.Finish].
func (a *Attempt) Result() *execute.Execution { return &a.result }

// AwaitsCommit reports whether the answer depends on an entry that was not committed at the begin.
func (a *Attempt) AwaitsCommit() bool { return a.commit != nil }

// CommitDecided reports whether that entry, if there is one, is committed or has lost its primary.
func (a *Attempt) CommitDecided() bool { return a.commit == nil || len(a.commit) > 0 }

// Place lets later requests of the same client begin before this one has finished. From now on,
// every read of the pending keys waits for their commit. Place returns false for a read that still
// needs a confirmation, because it may have to be repeated.
func (a *Attempt) Place() bool {
	if a.result.IsRead() && !a.leased {
		return false
	}
	a.Partition.pending.Placed(a.result.After)
	return true
}
