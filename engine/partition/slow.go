package partition

import "slices"

// SetSlow sets the degraded nodes, which may include this one. A primary does
// without them while it has enough other members. They still receive all entries, so that
// they can return at once. The replica keeps the slice and does not change it.
func (r *Replica) SetSlow(nodes []string) { r.slowNodes = nodes }

func (r *Replica) slow(m Member) bool { return slices.Contains(r.slowNodes, m.Node) }

// answering returns the in-sync members that are not silent, including this primary.
func (r *Replica) answering() []Member {
	return slices.DeleteFunc(slices.Clone(r.view.InSync), func(m Member) bool {
		p := r.peer(m)
		return m != r.self && (p == nil || r.silent(p))
	})
}

// removeSlow proposes to remove all slow members from the in-sync set. It does so only if
// writes then wait for no slow node, because the partition has fewer copies afterwards.
func (r *Replica) removeSlow() {
	if r.proposal != nil || r.slow(r.self) || !slices.ContainsFunc(r.view.InSync, r.slow) {
		return
	}
	if len(slices.DeleteFunc(r.answering(), r.slow)) >= r.view.MinInSync {
		r.proposeInSync(slices.DeleteFunc(slices.Clone(r.view.InSync), r.slow))
	}
}

// keepsOut reports whether a learner must stay out of the acknowledgement set because it is
// slow. It may join as soon as the partition accepts no writes without it.
func (r *Replica) keepsOut(p *progress) bool {
	return r.slow(p.member) && len(r.answering()) >= r.view.MinInSync
}

// admitting returns the in-sync set with a learner. A slow learner takes the place of the silent
// members at once, because each change may now wait for its disk in the control plane too.
func (r *Replica) admitting(m Member) []Member {
	if set := append(r.answering(), m); r.slow(m) && len(set) >= r.view.MinInSync && !r.suspect(r.cfg.SilentAfter) {
		return set
	}
	return append(slices.Clone(r.view.InSync), m)
}
