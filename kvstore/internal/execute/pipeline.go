package execute

import "github.com/skshohagmiah/clusterkit/kvstore/internal/command"

// A Redis client may send many commands without waiting for the replies, which is called a pipeline. Its
// writes can be part of one group commit if the caller begins each before the previous one has finished.
// This file lets such a caller keep them in order, and tells it how far a request is between
// [Attempt.Begin] and [Attempt.Finish].

// Barrier orders a request after an earlier write of its pipeline in another partition, which some
// replica may not have received yet. The request takes effect when that write is committed. So it sees
// all writes that are in its own log, even if it is a GET, and no later entry is committed before.
type Barrier interface {
	// Insert keeps the entries that are appended to the request's log from now on from being committed
	// before the earlier write. The caller must not hold the lock of the log.
	Insert(epoch uint64)
}

// Epoch returns the epoch in which the attempt began.
func (a *Attempt) Epoch() uint64 { return a.epoch }

// Result returns the replies and effects that [Attempt.Begin] has computed. The replies must not
// reach a client before [Attempt.Finish], because a failover could still undo what they report.
func (a *Attempt) Result() *command.Execution { return &a.result }

// CommitDecided reports whether [Attempt.Finish] no longer has to wait for a commit. Either the
// request needs none, or its entry is committed, or this node has stopped being the primary.
func (a *Attempt) CommitDecided() bool { return a.commit == nil || len(a.commit) > 0 }

// Place fixes the request's place in the order of all requests, so that later commands of the same
// pipeline may begin before this one has finished. From now on, every read of a key with an
// uncommitted write sees that write, and waits for its commit.
//
// For example, a client sends SET a and SET b in a pipeline. Another client that has seen the new b
// must not then get the old a, even if a's partition commits later.
//
// Place returns false for a read on a primary without a valid lease. The other replicas must first
// confirm such a read, and it may have to be retried on another primary. Later commands must not
// overtake it.
func (a *Attempt) Place() bool {
	if a.result.IsRead() && !a.leased {
		return false
	}
	a.Partition.pending.Placed(a.result.After)
	return true
}
