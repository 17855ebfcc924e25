package partition

import "slices"

// No entry is committed without an in-sync follower. So that follower has every write that a client
// may have seen, in its committed entries or in the later ones of its log. It can serve a read by
// itself if none of these later ones concerns the key. The caller checks that, and that the replica is
// still in sync. This file has the part of the protocol.

// CompleteIn returns the epoch in which the log of this follower has reached the end of the
// primary's, or 0. If that is the present epoch and the follower is in sync, it has every entry
// that is committed, or that can be committed without a further acknowledgement from it.
//
// A follower that has just started cannot know that. Its disk may have lost entries for which its
// last process has sent an acknowledgement, and that message may still be in flight.
func (r *Replica) CompleteIn() uint64 {
	if r.role != Follower || r.self == (Member{}) || r.lost || r.fetching || r.dead {
		return 0
	}
	return r.completeIn
}

// noteComplete handles an Append that this follower has accepted.
func (r *Replica) noteComplete(m Message) {
	if m.Hint.Epoch == m.Epoch && r.matched >= m.Hint.LSN {
		r.completeIn = m.Epoch
	}
}

// awaited calls f for every replica that must have an entry before the entry is committed. These are
// the acknowledgement set, and the departing replicas. f may be called twice for a replica.
func (r *Replica) awaited(f func(Member)) {
	r.ackSet(f)
	for _, m := range r.view.Departing {
		f(m)
	}
}

func (r *Replica) isSilentPeer(m Member) bool {
	p := r.peer(m)
	return p != nil && r.silent(p)
}

// announceCommit tells the in-sync followers about a commit. Until they know of it, they send
// the reads of its keys to the primary, and the next Append may be a heartbeat away.
func (r *Replica) announceCommit(lsn uint64) {
	for _, m := range r.view.InSync {
		if m != r.self {
			r.out.Notices = append(r.out.Notices, Message{Kind: Committed, From: r.self, To: m, Epoch: r.epoch, Commit: lsn})
		}
	}
}

// stepCommitted handles the notice of a commit. It counts only for the primary whose log this one
// is known to match.
func (r *Replica) stepCommitted(m Message) {
	if r.role != Follower || m.To != r.self || m.Epoch != r.state.Promise {
		return
	}
	r.leaderCommit = max(r.leaderCommit, m.Commit)
	r.followCommit()
}

// AddBarrier keeps the entries that this primary appends from now on from being committed, until
// [Replica.RemoveBarrier] is called with the result. They are written and sent as usual.
//
// It keeps an order between partitions. For example, a client sends SET data and SET ready in one
// pipeline. If ready were committed before all followers of data had received their entry, another
// client could read the new ready and then the old data.
func (r *Replica) AddBarrier() (barrier uint64) {
	barrier = r.log.last + 1
	r.barriers = append(r.barriers, barrier)
	return barrier
}

// RemoveBarrier removes a barrier that was set in an epoch.
func (r *Replica) RemoveBarrier(epoch, barrier uint64) {
	i := slices.Index(r.barriers, barrier)
	if r.epoch != epoch || i < 0 {
		return
	}
	r.barriers = slices.Delete(r.barriers, i, i+1)
	r.tryCommit()
	r.relinquish()
}

// lastBeforeBarrier returns the LSN of the last entry that no barrier holds back.
func (r *Replica) lastBeforeBarrier() uint64 {
	if len(r.barriers) == 0 {
		return r.log.last
	}
	return r.barriers[0] - 1
}

// stuckAfter is how long a primary may fail to commit before it counts as stuck, in multiples of
// SilentAfter. The removal of a silent member takes less, and the requests behind a barrier wait longer.
const stuckAfter = 2

// Stuck reports whether the next entry has waited for its commit for so long that no other
// partition should wait for it any more. An entry that only waits for a barrier does not count.
func (r *Replica) Stuck() bool {
	return r.commit < r.lastBeforeBarrier() && r.now-r.settled > stuckAfter*r.cfg.SilentAfter
}
