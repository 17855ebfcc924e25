package partition

import (
	"errors"
	"slices"
)

// ErrNotServing is returned when the replica cannot accept the request. It is not
// the primary, or it is recovering, handing over, or waiting for missing in-sync
// members. Nothing was appended.
var ErrNotServing = errors.New("this replica is not serving the partition")

// Propose appends data as the next entry of the log. The write is done when
// [Output.Committed] contains an entry with the returned position. If the role ends
// before that, the outcome of the write is unknown.
func (r *Replica) Propose(data []byte) (Position, error) {
	if !r.Writable() {
		return Position{}, ErrNotServing
	}
	e := Entry{Epoch: r.epoch, LSN: r.log.last + 1, Data: data}
	r.appendLocal([]Entry{e})
	return e.Position(), nil
}

// Writable reports whether Propose accepts writes. It does not while a member that
// must acknowledge them is silent, because such a write could only end with an
// unknown outcome.
func (r *Replica) Writable() bool {
	return r.role == Serving && !r.handover.draining && !r.stalled()
}

// stalled reports whether the primary can commit nothing at the moment, because a
// member that must acknowledge is silent or there are too few in-sync members.
func (r *Replica) stalled() bool {
	stalled := !r.enoughInSync() || slices.ContainsFunc(r.view.Departing, r.isSilentPeer)
	r.ackSet(func(m Member) {
		if m != r.self {
			p := r.peer(m)
			stalled = stalled || p == nil || r.silent(p)
		}
	})
	return stalled
}

func (r *Replica) enoughInSync() bool { return len(r.view.InSync) >= r.view.MinInSync }

// ackSet calls f for every member whose disk must have an entry before the entry is
// committed. These are the in-sync members, the learners that have joined, and all
// members of a proposal in flight. f may be called twice for a member.
func (r *Replica) ackSet(f func(Member)) {
	f(r.self)
	for _, m := range r.view.InSync {
		f(m)
	}
	for _, p := range r.peers {
		if p.joined {
			f(p.member)
		}
	}
	if r.proposal != nil {
		for _, m := range r.proposal.InSync {
			f(m)
		}
	}
}

// tryCommit commits the entries that every member of the acknowledgement set, and every
// departing copy, has on disk. A recovering primary starts to serve when its no-op is
// committed.
func (r *Replica) tryCommit() {
	if r.role != Recovering && r.role != Serving || !r.enoughInSync() {
		return
	}
	through, laggard := r.storedThrough()
	if through > r.commit {
		r.announceCommit(through)
		r.laggards.committed(r.commit, through)
	}
	r.laggards.next = laggard
	marked := r.commit >= r.mark
	if r.advance(through); !marked && r.commit >= r.mark {
		for _, p := range r.peers {
			p.heartbeat = true // a comparison of copies may wait for the digest there
		}
	}
	if r.role == Recovering && r.commit >= r.noop {
		r.proven = true
		r.setRole(Serving, r.epoch)
	}
}

// storedThrough returns the last LSN that every awaited replica has on disk, and that no barrier holds back. It
// also returns the replica that is furthest behind, or the zero Member if a barrier is the limit.
func (r *Replica) storedThrough() (through uint64, laggard Member) {
	through = r.lastBeforeBarrier()
	r.awaited(func(m Member) {
		if stored := r.storedBy(m); stored <= through {
			through = stored
			laggard = m
		}
	})
	return through, laggard
}

// storedBy returns the last LSN that a member is known to have on disk.
func (r *Replica) storedBy(m Member) uint64 {
	if m == r.self {
		return r.synced
	}
	if p := r.peer(m); p != nil {
		return p.match
	}
	return 0
}

// stepReply handles an answer from a peer.
func (r *Replica) stepReply(m Message) {
	if r.role == Follower || m.To != r.self {
		return
	}
	if m.Status == Stale && m.Epoch > r.epoch {
		r.overtaken = max(r.overtaken, m.Epoch)
		r.stepDown()
		return
	}
	if m.Status == Received {
		r.stepEarlyAck(m)
		return
	}
	p := r.peer(m.From)
	if p != nil {
		p.reached = r.now
	}
	if p == nil || m.Epoch != r.epoch || m.Status == NotMember {
		return
	}
	if m.Durable > r.log.last {
		return // invalid: the peer cannot have entries that do not exist
	}
	p.heard = r.now
	switch {
	case m.Kind == ConfirmReply && r.role == Surveying:
		p.surveyed, p.end = true, m.Hint
		r.finishSurvey()
	case m.Kind == ConfirmReply:
		r.reads.confirm(m.From, m.Round)
		r.finishReads()
	case m.Status == OK:
		p.acknowledge(m.Durable)
		p.unanswered, p.commit = false, max(p.commit, m.Commit)
		r.learnCommit(m)
		r.trimTail()
		r.tryCommit()
		r.completeJoins()
		r.relinquish()
	case m.Status == Mismatch:
		r.stepMismatch(p, m)
	}
}

// learnCommit raises the commit LSN to that of the peer, which may have learned a higher
// one from an earlier primary. Otherwise the two would wait for each other: the learner for
// the commits that it knows of, and the primary for the learner, to compare their
// copies.
func (r *Replica) learnCommit(m Message) {
	if r.role == Recovering {
		r.advance(min(m.Commit, m.Durable, r.synced))
	}
}

// stepMismatch moves the next message to a peer back to the position where the logs
// may agree. If this log no longer has that position, the peer needs a snapshot.
func (r *Replica) stepMismatch(p *progress, m Message) {
	base := r.log.base
	if m.Hint.LSN < base.LSN || m.Hint.LSN == base.LSN && m.Hint.Epoch != base.Epoch {
		if p.state != behind {
			r.fallBehind(p)
		}
		return
	}
	next := r.log.agreeable(m.Hint).LSN + 1
	if p.state != behind {
		// A log keeps what it has acknowledged. So a mismatch below match is an old
		// answer, or the peer has lost entries, which it reports itself.
		if m.Prev.LSN <= p.match || m.Prev.LSN >= p.next {
			return
		}
		// Several Behind messages can be in flight when a snapshot ends. The first response has
		// begun a probe, and the others must not move that below the start of the log.
		if m.Prev.LSN <= base.LSN {
			return
		}
		next = min(next, m.Prev.LSN)
	}
	p.probe(next)
}
