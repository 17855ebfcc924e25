package partition

import "time"

// Verify asks the caller to compare a member's copy with the primary's. The caller
// must always report the result with [Replica.Verified]. Until then the member is
// not proposed as in-sync.
type Verify struct {
	Member Member
	// Ticket identifies the comparison in the answer.
	Ticket uint64
	// At is the LSN at which the copies are compared. It is the LSN of a mark,
	// whose digest both replicas remember even after they have applied more. If
	// nothing can be committed at the moment, it is the last committed LSN, where
	// both replicas stop.
	At uint64
}

// Verdict is the result of a comparison.
type Verdict uint8

const (
	// Undecided: one of the digests was not available. The replica asks again.
	Undecided Verdict = iota
	// Equal: the digests at that LSN are equal.
	Equal
	// Different: the digests differ. The member is refused, and never proposed.
	Different
)

// comparison is the primary's state of the comparison with a learner's copy.
type comparison struct {
	// ticket identifies the comparison in progress; 0 if there is none.
	ticket    uint64
	equal     bool
	notBefore time.Duration
	// refused: the copy must be rebuilt. refusedAt is when that was last reported.
	refused   bool
	refusedAt time.Duration
}

// equal reports whether the learner's copy is known to equal the primary's. If it
// is not known, equal requests a comparison as soon as one can succeed: when the
// mark at joinLSN is committed, or when nothing can be committed, for example
// because this learner is missing.
func (r *Replica) equal(p *progress) bool {
	c := &p.comparison
	if c.equal {
		return true
	}
	if !p.joined || c.ticket != 0 || r.now < c.notBefore {
		return false
	}
	at := p.joinLSN
	if r.commit < at {
		if !r.stalled() {
			return false
		}
		at = r.commit
	}
	r.tickets++
	c.ticket = r.tickets
	p.heartbeat = true // the learner needs the commit LSN first
	r.out.Verify = append(r.out.Verify, Verify{Member: p.member, Ticket: c.ticket, At: at})
	return false
}

// markEnd returns the LSN of a mark at the end of the log. A serving primary
// appends a mark if there is none. While a primary recovers, the last entry is its
// no-op.
func (r *Replica) markEnd() uint64 {
	if r.role == Serving && r.log.last != r.mark {
		r.mark = r.log.last + 1
		r.appendLocal([]Entry{{Epoch: r.epoch, LSN: r.mark}})
	}
	return r.log.last
}

// Mark returns an LSN at which all copies can be compared now. It is the LSN of a
// mark at the end of the log or, if nothing can be committed at the moment, the
// last committed LSN. It returns [ErrNotServing] unless the replica serves.
func (r *Replica) Mark() (lsn uint64, err error) {
	switch {
	case r.role != Serving:
		return 0, ErrNotServing
	case r.stalled():
		return r.commit, nil
	default:
		return r.markEnd(), nil
	}
}

// AwaitsVerdict reports whether [Replica.Verified] would still accept a result for v.
func (r *Replica) AwaitsVerdict(v Verify) bool {
	p := r.peer(v.Member)
	return p != nil && p.joined && p.comparison.ticket == v.Ticket
}

// Verified reports the result of a comparison that [Output.Verify] requested. It
// ignores a late result for a member that has left the acknowledgement set or has
// another copy.
func (r *Replica) Verified(v Verify, verdict Verdict) {
	if !r.AwaitsVerdict(v) {
		return
	}
	p := r.peer(v.Member)
	c := &p.comparison
	c.ticket = 0
	switch verdict {
	case Equal:
		c.equal = true
		r.completeJoins()
	case Different:
		c.refused = true
		p.leave()
		r.refuse(p)
		r.tryCommit()
	default:
		c.notBefore = r.now + r.cfg.Heartbeat
		p.joinLSN = r.markEnd() // the old digest may be forgotten: use a new mark
	}
}

func (r *Replica) refuse(p *progress) {
	p.comparison.refusedAt = r.now
	r.out.Refused = append(r.out.Refused, p.member)
}

func (r *Replica) refuseAgain(p *progress) {
	if p.comparison.refused && r.now-p.comparison.refusedAt >= proposeAgain {
		r.refuse(p)
	}
}
