package partition

import "slices"

// stepRequest handles a request from a primary. It rejects requests from epochs
// lower than the promise, and promises the epoch of the request if that is higher.
func (r *Replica) stepRequest(m Message) {
	if m.To != r.self || r.self == (Member{}) || r.state.Incarnation != r.self.Incarnation {
		r.reply(m, Message{Status: NotMember})
		return
	}
	// The epoch of the view counts too, because the disk may have lost the promise.
	if known := max(r.state.Promise, r.view.Epoch); m.Epoch < known {
		r.reply(m, Message{Status: Stale, Epoch: known})
		return
	}
	if m.Epoch > r.state.Promise {
		r.stepDown()
		r.matched, r.leaderCommit, r.starving = 0, 0, false
		r.replies = nil // they belong to epochs that this replica has left
		r.writeState(State{Promise: m.Epoch, Incarnation: r.self.Incarnation})
	}
	if r.role != Follower {
		return // no other replica leads an epoch that this replica leads
	}
	switch m.Kind {
	case Append:
		r.stepAppend(m)
	case Confirm:
		r.reply(m, Message{Status: OK})
	case Behind:
		r.stepBehind(m)
	}
}

// stepAppend appends the primary's entries to the log if the entry before them,
// Prev, is the same in both logs. It replaces entries that differ. It never
// replaces a committed entry: that ends the replica with a fatal error.
func (r *Replica) stepAppend(m Message) {
	prev, entries := m.Prev, m.Entries
	if r.starves(m) {
		r.reply(m, Message{Status: NotMember}) // the primary then goes on without this replica
		return
	}
	if r.fetching || r.lost {
		r.reply(m, Message{Status: NotMember}) // the log is about to be replaced
		return
	}
	differs := prev.LSN <= r.log.last && prev.LSN >= r.log.base.LSN && r.log.epochAt(prev.LSN) != prev.Epoch
	if m.Durable > r.log.last || differs && prev.LSN <= m.Durable {
		r.reportLost()
		r.reply(m, Message{Status: NotMember})
		return
	}
	if prev.LSN > r.log.last || differs {
		r.reply(m, Message{Status: Mismatch, Prev: prev, Hint: r.log.agreeable(prev)})
		return
	}
	through := prev.LSN + uint64(len(entries))
	// Entries up to base are committed, so the primary has the same ones.
	for len(entries) > 0 && entries[0].LSN <= r.log.base.LSN {
		entries = entries[1:]
	}
	for len(entries) > 0 && entries[0].LSN <= r.log.last && r.log.epochAt(entries[0].LSN) == entries[0].Epoch {
		entries = entries[1:]
	}
	if len(entries) > 0 {
		if at := entries[0].LSN; at <= r.log.last {
			if at <= r.commit {
				r.fail(&ContradictionError{Common: r.log.position(at - 1), Own: r.log.position(at), Primary: entries[0].Position()})
				return
			}
			r.truncate(at)
		}
		r.appendLocal(entries)
	}
	r.matched = max(r.matched, through)
	r.leaderCommit = max(r.leaderCommit, m.Commit)
	if m.Commit <= r.matched && r.log.epochAt(m.Commit) == m.Epoch {
		r.proven = true // the primary serves, so it has every entry committed before
	}
	r.noteComplete(m)
	if m.AsksEarlyAck() {
		r.send(Message{Kind: AppendReply, Status: Received, From: m.To, To: m.From, Epoch: m.Epoch, Durable: through})
	}
	// The answer covers this request only, not the whole log: entries above matched
	// may come from another primary.
	r.reply(m, Message{Status: OK})
	r.followCommit()
}

// SetFull sets whether the disk has too little space for new data.
func (r *Replica) SetFull(full bool) { r.full = full }

// starves reports whether to refuse a request because the disk is full. It refuses entries
// with data and, after the first of them, everything else in that epoch. An in-sync member
// still accepts the entries of earlier epochs: there are few, and a new primary cannot
// serve before they are committed.
func (r *Replica) starves(m Message) bool {
	inSync := slices.Contains(r.view.InSync, r.self)
	r.starving = r.full && (r.starving || slices.ContainsFunc(m.Entries, func(e Entry) bool {
		return len(e.Data) > 0 && (e.Epoch == m.Epoch || !inSync)
	}))
	return r.starving
}

// followCommit commits the entries that the primary has committed, as far as this
// log is on disk and known to equal the primary's.
func (r *Replica) followCommit() {
	if r.fetching {
		return // the storage must not apply new entries on top of the snapshot
	}
	r.advance(min(r.leaderCommit, r.matched, r.synced))
}

// stepBehind handles the message that the primary no longer has the entries that
// this replica lacks. It requests a snapshot, unless the log reaches the start of
// the primary's log after all. An in-sync member never discards its log: it has to
// leave the in-sync set first.
func (r *Replica) stepBehind(m Message) {
	if r.fetching {
		r.reply(m, Message{Status: NotMember})
		return
	}
	if p := m.Prev; p.LSN <= r.log.last && (p.LSN < r.log.base.LSN || r.log.epochAt(p.LSN) == p.Epoch) {
		r.reply(m, Message{Status: Mismatch, Prev: p, Hint: r.log.lastPosition()})
		return
	}
	if slices.Contains(r.view.InSync, r.self) {
		if m.Durable >= m.Prev.LSN && !r.lost {
			r.reportLost() // the primary relies on that entry, and min-in-sync may forbid a removal
		}
		return
	}
	r.fetching = true
	r.fetchCause = m
	r.out.Snapshot = &m.From
}

// SnapshotLoaded reports that the storage now holds a snapshot taken at p, on disk.
// The log continues above p.
func (r *Replica) SnapshotLoaded(p Position) {
	r.fetching = false
	if r.dead || r.role != Follower || r.self == (Member{}) || p.LSN <= r.commit {
		return
	}
	r.resetLog(p)
	// Answer as if the primary had repeated its message, which it would do only with its next heartbeat.
	if cause := r.fetchCause; cause.Kind == Behind && cause.Prev.LSN <= p.LSN {
		r.stepRequest(cause)
	}
}

// SnapshotFailed reports that no snapshot could be fetched. The primary asks again.
func (r *Replica) SnapshotFailed() {
	r.fetching = false
	r.followCommit()
}

// Behind returns the number of entries that the primary has committed and this
// follower has not. It is based on the last message from the primary.
func (r *Replica) Behind() uint64 {
	if r.role != Follower {
		return 0
	}
	return r.leaderCommit - min(r.leaderCommit, r.commit)
}

// reply answers a request once everything that the answer depends on is on disk:
// the promise and, for an accepted Append, its entries. NotMember depends on
// nothing and is sent at once.
func (r *Replica) reply(req, m Message) {
	m.Kind, m.From, m.To, m.Round = AppendReply, req.To, req.From, req.Round
	if req.Kind == Confirm {
		m.Kind = ConfirmReply
	}
	if m.Epoch == 0 {
		m.Epoch = req.Epoch
	}
	if m.Status == NotMember {
		r.send(m)
		return
	}
	if m.Kind == ConfirmReply {
		m.Hint = r.log.lastPosition()
	}
	if m.Kind == AppendReply && m.Status == OK {
		m.Durable = req.Prev.LSN + uint64(len(req.Entries))
		m.Commit = r.commit
	}
	if len(r.writes) == 0 {
		r.send(m)
		return
	}
	r.replies = append(r.replies, pendingReply{after: r.lastSeq, msg: m})
}
