package partition

// tickEpoch requests a later epoch if members have promised one that the control plane has
// not reached, and will not reach soon. This happens after a forged message, or when the
// control plane was restored from an earlier state. Without the request, the members would
// refuse every further primary.
func (r *Replica) tickEpoch() {
	if !r.needsEpoch() {
		r.blockedSince = r.now
		return
	}
	if r.now-r.blockedSince >= proposeAgain {
		r.blockedSince = r.now
		r.out.Transfer = &Transfer{Epoch: r.view.Epoch, To: r.self, After: r.promised()}
	}
}

// needsEpoch reports whether this replica should lead, but members have promised a later
// epoch, or its own promise has kept it from beginning this one.
func (r *Replica) needsEpoch() bool {
	if r.dead || r.role != Follower || r.self == (Member{}) || r.view.Primary != r.self {
		return false
	}
	return r.promised() > r.view.Epoch || r.activated < r.view.Epoch
}

// promised returns the highest epoch that a member is known to have promised.
func (r *Replica) promised() uint64 { return max(r.overtaken, r.state.Promise) }
