package partition

import (
	"slices"
	"time"
)

// confirmation is the state of the requests that ask all members of the
// acknowledgement set whether this epoch is still the latest. Reads share a round
// of requests if they took their values before the round started.
type confirmation struct {
	ticket  uint64 // the last ticket issued
	round   uint64
	running bool
	missing []Member // members that have not answered the current round
	asked   time.Duration
	through uint64 // the current round answers the tickets through this one
	done    uint64 // tickets through this one are answered
}

// Confirm requests proof that this replica is still the only primary, and returns a
// ticket. [Output.Confirmed] has the result for the ticket: whether the replica was
// the only primary at some time after this call. To make a read linearizable, take
// its value before the call, and pass the epoch in which the replica served then.
// Another primary may have served between that epoch and a later one.
func (r *Replica) Confirm(epoch uint64) (ticket uint64, err error) {
	if r.role != Serving || r.epoch != epoch {
		return 0, ErrNotServing
	}
	r.reads.ticket++
	ticket = r.reads.ticket
	if !r.reads.running {
		r.beginRound()
	}
	r.finishReads()
	return ticket, nil
}

func (r *Replica) beginRound() {
	c := &r.reads
	c.round++
	c.through = c.ticket
	c.running, c.missing = true, nil
	r.ackSet(func(m Member) {
		if m != r.self && !slices.Contains(c.missing, m) {
			c.missing = append(c.missing, m)
		}
	})
	r.ask()
}

// ask sends the requests of the current round to the members that have not
// answered.
func (r *Replica) ask() {
	r.reads.asked = r.now
	for _, m := range r.reads.missing {
		r.send(Message{Kind: Confirm, From: r.self, To: m, Epoch: r.epoch, Round: r.reads.round})
	}
}

func (c *confirmation) confirm(m Member, round uint64) {
	if round == c.round {
		c.missing = slices.DeleteFunc(c.missing, func(o Member) bool { return o == m })
	}
}

// forgiveReads stops waiting for members that have left the acknowledgement set. A
// later version of this epoch has been committed without them, which proves that
// none of them led a later epoch before.
func (r *Replica) forgiveReads() {
	c := &r.reads
	if !c.running {
		return
	}
	var counts []Member
	r.ackSet(func(m Member) { counts = append(counts, m) })
	c.missing = slices.DeleteFunc(c.missing, func(m Member) bool { return !slices.Contains(counts, m) })
	r.finishReads()
}

// finishReads answers the tickets of a finished round and starts the next round.
func (r *Replica) finishReads() {
	c := &r.reads
	for c.running && len(c.missing) == 0 {
		c.running = false
		r.answer(c.through, true)
		if c.ticket > c.done {
			r.beginRound()
		}
	}
}

// failReads answers all open tickets with false, because the role has ended.
func (r *Replica) failReads() {
	r.answer(r.reads.ticket, false)
	r.reads = confirmation{ticket: r.reads.ticket, done: r.reads.done, round: r.reads.round}
}

func (r *Replica) answer(through uint64, ok bool) {
	for c := &r.reads; c.done < through; {
		c.done++
		r.out.Confirmed = append(r.out.Confirmed, Confirmed{Ticket: c.done, OK: ok})
	}
}

func (r *Replica) tickReads() {
	if r.reads.running && r.now-r.reads.asked >= r.cfg.Heartbeat {
		r.ask()
	}
}
