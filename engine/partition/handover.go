package partition

import (
	"slices"
	"time"
)

// handover is the state of a planned transfer of the primary role.
type handover struct {
	draining bool
	to       Member
	deadline time.Duration
	askedAt  time.Duration
	// notBefore delays the next attempt after a failed hand-over.
	notBefore time.Duration
}

// handOverAgain is the minimum time between a failed hand-over and the next one.
// Writes are not interrupted during that time.
const handOverAgain = 5 * time.Second

// HandOver starts to transfer the primary role to an in-sync member, and reports
// whether it has started.
//
// From then on the primary rejects new writes. Once every entry is committed and on
// the target's disk, it gives up the epoch for good and requests the transfer. If
// it does not get that far in time, it accepts writes again, unless its node is slow.
func (r *Replica) HandOver(to Member, timeout time.Duration) bool {
	if !r.CanHandOver(to) {
		return false
	}
	r.handover = handover{draining: true, to: to, deadline: r.now + timeout}
	r.out.RoleChanged = true
	r.relinquish()
	return true
}

// CanHandOver reports whether [Replica.HandOver] would start now.
func (r *Replica) CanHandOver(to Member) bool {
	if r.role != Serving || r.handover.draining || r.now < r.handover.notBefore || r.proposal != nil {
		return false
	}
	p := r.peer(to)
	return p != nil && !r.silent(p) && slices.Contains(r.view.InSync, to)
}

// relinquish ends the role if a hand-over is draining and every entry is committed
// and on the target's disk. The step is final: only a higher epoch ends the
// Relinquished role.
func (r *Replica) relinquish() {
	if !r.handover.draining || r.role != Serving || r.proposal != nil || r.commit != r.log.last {
		return
	}
	if p := r.peer(r.handover.to); p == nil || p.match != r.log.last {
		return
	}
	r.setRole(Relinquished, r.epoch)
	r.failReads()
	r.askTransfer()
}

// relinquishTo gives up the epoch for good, without draining, and requests the
// transfer.
func (r *Replica) relinquishTo(to Member) {
	r.handover = handover{draining: true, to: to}
	r.setRole(Relinquished, r.epoch)
	r.failReads()
	r.askTransfer()
}

// abandonHandover accepts writes again if the target has left the in-sync set or
// the deadline has passed.
func (r *Replica) abandonHandover() {
	h := &r.handover
	if r.role == Serving && h.draining && (r.now > h.deadline || !slices.Contains(r.view.InSync, h.to)) {
		*h = handover{notBefore: r.now + handOverAgain}
		r.out.RoleChanged = true
	}
}

func (r *Replica) askTransfer() {
	r.handover.askedAt = r.now
	r.out.Transfer = &Transfer{Epoch: r.epoch, To: r.handover.to}
}

func (r *Replica) tickHandover() {
	if r.role == Relinquished && r.now-r.handover.askedAt >= proposeAgain {
		r.askTransfer()
	}
	if h := r.handover; r.role == Serving && h.draining && r.now > h.deadline && r.slow(r.self) && r.proposal == nil {
		r.relinquishTo(h.to) // the disk may never write the last entries: their outcome is unknown
	}
	r.abandonHandover()
	r.relinquish()
}
