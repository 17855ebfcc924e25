package partition

// This file tells which replica has delayed a commit, so that a slow write can name it. The protocol does not
// depend on it.

// laggards remembers the replicas that were the last to store the recent commits.
type laggards struct {
	// next is the replica that held back the next commit, as of the last acknowledgement or fsync.
	next Member
	// runs has the latest commits, oldest first. A run lasts while the same replica is the last each time.
	runs [4]commitRun
}

// commitRun is the entries above the LSN after, through the LSN through.
type commitRun struct {
	after, through uint64
	node           string
}

// committed records that the entries above one LSN, through another one, were just committed.
func (l *laggards) committed(after, through uint64) {
	last := &l.runs[len(l.runs)-1]
	if last.node == l.next.Node && last.through == after {
		last.through = through
		return
	}
	copy(l.runs[:], l.runs[1:])
	*last = commitRun{after: after, through: through, node: l.next.Node}
}

// Laggard returns the node for which the commit of an entry is waiting, or has waited last. That may be the
// primary itself. It returns "" if it no longer knows, or if the entry is behind a barrier.
func (r *Replica) Laggard(lsn uint64) string {
	for _, run := range r.laggards.runs {
		if run.after < lsn && lsn <= run.through {
			return run.node
		}
	}
	switch {
	case lsn <= r.commit:
		return ""
	case r.role == Follower:
		return r.laggards.next.Node
	default:
		_, laggard := r.storedThrough()
		return laggard.Node
	}
}

// SilentFollower returns a node whose silence keeps this primary from accepting writes, or "".
func (r *Replica) SilentFollower() (node string) {
	r.awaited(func(m Member) {
		if m != r.self && r.isSilentPeer(m) {
			node = m.Node
		}
	})
	return node
}
