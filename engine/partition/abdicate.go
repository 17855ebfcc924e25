package partition

import (
	"slices"
	"time"
)

const (
	// abdicateAfter is the timeout, in multiples of SilentAfter, after which a
	// primary that hears nothing from most members abdicates. By then the sessions
	// of dead members have ended, even if the control plane had to elect a leader
	// first.
	abdicateAfter = 3
	// abdicateAgain is the minimum time between two abdications of one replica. It
	// keeps the role from moving in circles when no member reaches most of the
	// others.
	abdicateAgain = 10 * time.Second
)

// suspect reports whether this primary, rather than its peers, is probably cut off.
// That is the case if at least two members that have a session have been
// unreachable for longer than silence, and they outnumber the reachable ones,
// including this primary.
//
// Removing such members one by one would leave this primary with the only copy. If
// min-in-sync forbids the removal, writes would block.
func (r *Replica) suspect(silence time.Duration) bool {
	if r.now < r.mayAbdicate {
		return false
	}
	reached, unreached := 1, 0
	for _, p := range r.peers {
		switch {
		case slices.Contains(r.view.Absent, p.member):
		case r.now-p.reached <= silence:
			reached++
		default:
			unreached++
		}
	}
	return unreached >= 2 && unreached > reached
}

// abdicate gives up the primary role if this primary has been suspect for
// abdicateAfter. It reports whether the role has ended.
//
// The successor is a member that this primary does not reach, because a reachable
// one may be cut off in the same way. The primary does not wait for uncommitted
// writes: their outcome is unknown. It never leads this epoch again, as after a
// hand-over.
func (r *Replica) abdicate() bool {
	if !r.suspect(abdicateAfter * r.cfg.SilentAfter) {
		return false
	}
	to, ok := r.successor()
	if !ok {
		return false
	}
	r.mayAbdicate = r.now + abdicateAgain
	r.relinquishTo(to)
	return true
}

// successor returns an unreachable in-sync member that has a session. The member
// must stay in-sync even if the proposal in flight is committed. The search starts
// at a different member in each epoch.
func (r *Replica) successor() (Member, bool) {
	n := uint64(len(r.view.InSync))
	for i := range n {
		m := r.view.InSync[(r.epoch+i)%n]
		p := r.peer(m)
		if p == nil || r.now-p.reached <= r.cfg.SilentAfter || slices.Contains(r.view.Absent, m) || r.proposal != nil && !r.proposed(m) {
			continue
		}
		return m, true
	}
	return Member{}, false
}

// welcome restarts the timers of members that were absent in the last view and are
// present in the new one, so that they have time to answer.
func (r *Replica) welcome(absent []Member) {
	for _, m := range r.view.Absent {
		if p := r.peer(m); p != nil && !slices.Contains(absent, m) {
			p.reached = r.now
		}
	}
}

// SessionInDoubt reports that this node's own session may have expired. It restarts
// the timers by which the primary judges its peers, because a node without a
// session cannot tell which of them are alive. If the session has really ended, the
// control plane replaces the primary.
func (r *Replica) SessionInDoubt() {
	for _, p := range r.peers {
		p.reached = r.now
	}
}
