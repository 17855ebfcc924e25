package partition

import "slices"

// A disk can lose the end of its log: a volume is restored from a snapshot, or a
// power failure loses a write cache. A replica cannot detect that by itself, so a
// log that was read from the disk is not proven. It becomes proven when a serving
// primary has brought it up to date, or when this replica serves.
//
// A new primary whose log is not proven asks the in-sync members where their logs
// end, before it appends an entry. The log whose last entry has the highest epoch,
// and then the highest LSN, contains every committed entry. If another member has
// that log, that member becomes the primary. Otherwise the other members would have
// to drop acknowledged entries to match this log.

// startSurvey asks the in-sync members where their logs end.
func (r *Replica) startSurvey() {
	r.setRole(Surveying, r.epoch)
	r.surveyEnd = r.now + r.cfg.SurveyTimeout
	if r.trustsDisk() {
		r.surveyEnd = r.now + r.cfg.SilentAfter // for nodes that start at about the same time
	}
	r.askSurvey()
	r.finishSurvey()
}

// trustsDisk reports whether the log was proven earlier, in this process or before a clean shutdown.
func (r *Replica) trustsDisk() bool { return (r.wasProven || r.view.StoppedCleanly) && !r.lost }

// RequireSurvey reports that the control plane may have forgotten the removal of this replica from the
// in-sync set. The log is then no longer proven, and a primary continues only in a new epoch.
func (r *Replica) RequireSurvey() {
	r.wasProven = r.wasProven || r.proven
	r.proven = false
	if r.role != Follower {
		r.stepDown()
		r.activated = 0
		r.blockedSince = r.now - proposeAgain // the next tick requests the epoch
	}
}

// DurableEnd returns the LSN through which the log is on disk, and whether the log is proven.
func (r *Replica) DurableEnd() (lsn uint64, proven bool) { return r.synced, r.proven }

// askSurvey asks all members, not only the in-sync ones. The answers also show
// which members are reachable.
func (r *Replica) askSurvey() {
	r.surveyAsked = r.now
	for _, p := range r.peers {
		r.send(Message{Kind: Confirm, From: r.self, To: p.member, Epoch: r.epoch})
	}
}

func (r *Replica) tickSurvey() {
	if r.role != Surveying {
		return
	}
	if r.now-r.surveyAsked >= r.cfg.Heartbeat {
		r.askSurvey()
	}
	r.finishSurvey()
}

// finishSurvey ends the survey once every in-sync member has answered. It opens the
// epoch, or transfers the role to the member with the most complete log.
func (r *Replica) finishSurvey() {
	if r.role != Surveying {
		return
	}
	goesOnWithout := r.maySkipSilent()
	var furthest *progress
	end := r.log.lastPosition()
	if r.lost {
		end = Position{} // any other copy is better
	}
	for _, m := range r.view.InSync {
		p := r.peer(m)
		if p == nil || r.silent(p) && goesOnWithout {
			continue
		}
		further := end.Before(p.end) || r.lost && furthest == nil
		switch {
		case !p.surveyed:
			return
		case further && slices.Contains(r.view.Absent, m):
			return // wait: it cannot become the primary before it has a session
		case further:
			furthest, end = p, p.end
		}
	}
	if furthest != nil {
		r.relinquishTo(furthest.member)
		return
	}
	if r.needsBranch() {
		r.proposeBranch()
		return
	}
	r.open()
	r.startRecovery()
}

// maySkipSilent reports whether the survey may end without the silent in-sync members. If min-in-sync
// forbids their removal, it waits for them until its timeout. After that it waits until a learner can
// replace one of them.
func (r *Replica) maySkipSilent() bool {
	responding := 0
	for _, m := range r.view.InSync {
		if p := r.peer(m); p == nil || p.surveyed && !r.silent(p) {
			responding++
		}
	}
	if responding >= r.view.MinInSync {
		return true
	}
	return r.now >= r.surveyEnd && r.hasLearner()
}

// hasLearner reports whether a member outside of the in-sync set is reachable.
func (r *Replica) hasLearner() bool {
	return slices.ContainsFunc(r.peers, func(p *progress) bool {
		return !slices.Contains(r.view.InSync, p.member) && r.now-p.reached <= r.cfg.SilentAfter
	})
}

// Before reports whether a log that ends at p is less up to date than one that ends at o.
func (p Position) Before(o Position) bool {
	return p.Epoch < o.Epoch || p.Epoch == o.Epoch && p.LSN < o.LSN
}

// reportLost asks the control plane to assign this replica's copy again, because
// the disk has lost entries that the replica has acknowledged. The copy then leaves
// the in-sync set and catches up as a learner.
func (r *Replica) reportLost() {
	r.lost, r.lostReported = true, r.now
	r.out.Lost = true
}
