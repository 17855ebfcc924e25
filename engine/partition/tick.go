package partition

import (
	"slices"
	"time"
)

// Tick advances the clock and handles timeouts.
func (r *Replica) Tick(now time.Duration) {
	if pause := now - r.now; pause > r.cfg.SilentAfter/2 {
		// This process was paused, or at rest. Do not count that as the silence of its
		// peers.
		for _, p := range r.peers {
			p.heard, p.reached = p.heard+pause, p.reached+pause
		}
	}
	r.now = max(r.now, now)
	if r.commit == r.log.last {
		r.settled = r.now
	}
	if r.role == Serving && !r.stalled() && !r.commitsLate() {
		r.writable = r.now
	}
	if r.lost && r.now-r.lostReported >= proposeAgain {
		r.reportLost()
	}
	r.tickEpoch()
	if r.dead || r.role == Follower || r.role == Activating {
		return
	}
	r.tickSurvey()
	r.tickReads()
	r.tickMembership()
	r.tickHandover()
}

// NextTick returns when Tick will have an effect, or zero if it may have one at any time.
// The caller may omit the ticks before that. If there is a message or a request earlier, it
// first calls Tick. With thousands of idle partitions, that saves a quarter of the CPU time.
func (r *Replica) NextTick() time.Duration {
	if r.lost || r.needsEpoch() || r.role != Follower && !r.atRest() {
		return 0
	}
	return (r.now/r.cfg.IdleHeartbeat + 1) * r.cfg.IdleHeartbeat
}

// atRest reports whether a primary has nothing to do but to send idle heartbeats.
func (r *Replica) atRest() bool {
	return r.role == Serving && !r.reads.running && r.proposal == nil && !r.handover.draining &&
		len(r.view.Absent) == 0 && !slices.ContainsFunc(r.view.InSync, r.slow) && len(r.view.InSync) == len(r.view.Members) &&
		!slices.ContainsFunc(r.peers, func(p *progress) bool { return !p.idle(r) || p.idleDue(r) })
}
