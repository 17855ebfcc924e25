package partition

import (
	"slices"
	"time"
)

// proposeAgain is the interval at which the primary repeats a proposal until it
// takes effect. Repetition is safe, because a proposal is a compare-and-set.
const proposeAgain = 500 * time.Millisecond

// tickMembership sends heartbeats, proposes to remove silent members from the
// in-sync set, and repeats a proposal that has not taken effect.
func (r *Replica) tickMembership() {
	for _, p := range r.peers {
		due := r.now-p.sentAt >= r.cfg.Heartbeat
		if p.idle(r) {
			p.heard, p.reached = r.now, r.now // it owes no answer
			due = p.idleDue(r)
		}
		if due {
			p.heartbeat = true
		}
		if p.joined && (r.silent(p) || r.keepsOut(p)) && !r.proposed(p.member) {
			p.leave()
			r.tryCommit()
		}
		r.refuseAgain(p)
	}
	if r.role == Relinquished || r.abdicate() {
		return
	}
	if r.proposal != nil {
		if r.now-r.proposedAt >= proposeAgain {
			r.propose(*r.proposal)
		}
		return
	}
	if r.role == Surveying {
		return // the branch removes the silent members
	}
	r.completeJoins()
	r.removeSilent()
	r.removeSlow()
}

// removeSilent proposes to remove one silent member from the in-sync set, if enough
// others are left.
func (r *Replica) removeSilent() {
	if r.proposal != nil || len(r.view.InSync) <= r.view.MinInSync {
		return
	}
	stays := func(m Member) bool { return !slices.Contains(r.view.Absent, m) }
	if !slices.ContainsFunc(r.view.InSync, stays) {
		return // all members are stopping, and each should be able to lead after the restart
	}
	suspect := r.suspect(r.cfg.SilentAfter)
	for _, m := range r.view.InSync {
		if suspect && !slices.Contains(r.view.Absent, m) {
			continue // this primary may be the one that is cut off
		}
		if p := r.peer(m); p != nil && r.silent(p) {
			r.proposeInSync(slices.DeleteFunc(slices.Clone(r.view.InSync), func(o Member) bool { return o == m }))
			return
		}
	}
}

func (r *Replica) silent(p *progress) bool {
	return r.now-p.heard > r.cfg.SilentAfter || slices.Contains(r.view.Absent, p.member)
}

// proposed reports whether m is in the in-sync set of the proposal in flight.
func (r *Replica) proposed(m Member) bool {
	return r.proposal != nil && slices.Contains(r.proposal.InSync, m)
}

// completeJoins moves learners towards the in-sync set, in two steps. A learner
// that has caught up joins the acknowledgement set. Once it has every entry up to
// that point, and its copy equals the primary's, it is proposed as in-sync.
//
// A recovering primary does this too. If one of two in-sync members is dead, it
// needs a learner to serve again.
func (r *Replica) completeJoins() {
	if r.role != Recovering && r.role != Serving || r.handover.draining {
		return
	}
	for _, m := range r.view.Members {
		p := r.peer(m)
		if p == nil || p.state != streaming || p.comparison.refused || slices.Contains(r.view.InSync, m) || r.silent(p) {
			continue
		}
		if r.keepsOut(p) {
			continue
		}
		if !p.joined && r.caughtUp(p) {
			p.join(r.markEnd())
		}
		if p.joined && p.match >= p.joinLSN && r.equal(p) && r.proposal == nil {
			r.proposeInSync(r.admitting(m))
		}
	}
}

// caughtUp reports whether a learner has nearly all entries: all that the log held
// a moment ago. After that writes wait for the learner, and no rate limit applies
// to the entries that it still lacks.
//
// The learner catches up in rounds, as in Raft (Ongaro 2014, section 4.2.1). A
// round ends when the learner has every entry that the log held when the round
// began. If the learner is faster than the clients, the rounds get shorter, and the
// first short one is the last. If it is not faster, the rounds stay as long as they
// are. So each round may take longer than the one before.
func (r *Replica) caughtUp(p *progress) bool {
	if p.match < p.roundEnd {
		return false
	}
	p.rounds++
	short := r.now-p.roundBegan <= time.Duration(p.rounds)*r.cfg.SilentAfter
	p.roundEnd, p.roundBegan = r.log.last, r.now
	return short || p.match == r.log.last // the next round would be empty
}

// proposeInSync asks the control plane to replace the in-sync set. The members of
// the proposed set count for acknowledgements until a later version is seen, even
// if the request seems to have failed: it may have been committed.
func (r *Replica) proposeInSync(set []Member) {
	r.proposal = &InSyncChange{Epoch: r.epoch, Version: r.view.Version, InSync: set}
	r.propose(*r.proposal)
}

func (r *Replica) propose(c InSyncChange) {
	r.proposedAt = r.now
	r.out.InSync = &c
}
