package partition

// Releases up to 0.5.0 record no branches. Until the upgrade is complete, a survey ends without the silent
// members once an ordinary proposal has removed them.

// removeUnsurveyed proposes to remove silent members from the in-sync set. It waits
// until all others have answered. A member that returns later may have the only
// complete log, and answers from members outside of the set do not count.
func (r *Replica) removeUnsurveyed() {
	if r.view.RecordsBranches {
		return
	}
	var answered []Member
	for _, m := range r.view.InSync {
		switch p := r.peer(m); {
		case p != nil && r.silent(p):
		case p == nil || p.surveyed:
			answered = append(answered, m)
		default:
			return
		}
	}
	if len(answered) < len(r.view.InSync) && len(answered) >= r.view.MinInSync {
		r.proposeInSync(answered)
	}
}
