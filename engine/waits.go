package engine

import "github.com/skshohagmiah/clusterkit/internal/trace"

// This file names the causes of a request's waits in the engine, for its trace.

// CommitCause returns what the commit of an entry is waiting for, or has waited for last. The caller does not hold
// the lock.
func (r *Replica) CommitCause(lsn uint64) trace.Cause {
	r.mu.Lock()
	laggard := r.sm.Laggard(lsn)
	r.mu.Unlock()
	switch laggard {
	case "":
		return trace.Cause{Kind: trace.Commit}
	case r.node.self.Node:
		return trace.Cause{Kind: trace.Fsync}
	default:
		return trace.Cause{Kind: trace.Follower, Node: laggard}
	}
}

// rejectionCause returns why this node, which the map names as the primary, has just rejected a request.
func (r *Replica) rejectionCause() trace.Cause {
	r.mu.Lock()
	defer r.mu.Unlock()
	serving := r.Serving() != 0
	silent := r.sm.SilentFollower()
	switch {
	case serving && silent != "":
		return trace.Cause{Kind: trace.Follower, Node: silent}
	case serving && r.sm.Writable(): // so the application has rejected it
		return trace.Cause{Kind: trace.Backpressure}
	default:
		return trace.Cause{Kind: trace.Failover}
	}
}
