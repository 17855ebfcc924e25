package partition

// An early acknowledgement is a follower's message that it has an entry in memory, though not yet on
// its disk. A follower sends one only if the primary asks. An entry with the early acknowledgements of
// all other in-sync members is not committed, but it survives a crash of the primary. Each possible
// successor has it, and the survey prefers their logs to that of the restarted primary.
//
// For example, a client sends SET data and SET ready in one pipeline. Its node is the primary for
// data, and forwards ready to another node. If it did so at once and then crashed, ready could survive
// without data. So it first waits for the early acknowledgements for data, which takes a round trip
// but no fsync. It also waits before it reads another key elsewhere, because a follower without the entry
// would still return the old value of data.
//
// An early acknowledgement costs no fsync, because the followers leave such entries for a later group
// commit. That begins with the primary's next ordinary message.

// AsksEarlyAck reports whether the message is an Append whose entries need not be written yet.
func (m *Message) AsksEarlyAck() bool { return m.Kind == Append && m.Round != 0 }

// WantEarlyAcks asks for early acknowledgements for the entries through lsn that were not sent yet.
func (r *Replica) WantEarlyAcks(lsn uint64) { r.wantsEarlyAcks = max(r.wantsEarlyAcks, lsn) }

// Received returns the LSN through which the entries of a primary survive its crash.
func (r *Replica) Received() uint64 {
	if len(r.view.InSync) < 2 {
		return r.commit
	}
	through := r.log.last
	r.awaited(func(m Member) {
		if p := r.peer(m); p != nil {
			through = min(through, max(p.match, p.received))
		} else if m != r.self {
			through = 0
		}
	})
	return max(through, r.commit)
}

// askEarlyAck marks a message with entries if early acknowledgements are wanted for all. Once they are
// on this disk, only the followers delay their commit, and should not wait.
func (r *Replica) askEarlyAck(p *progress, m *Message) {
	if last := p.next - 1; r.synced < last && last <= r.wantsEarlyAcks {
		m.Round, p.unhurried = 1, true
	}
}

// hurry makes the followers write to their WAL the entries that they have only in memory.
func (r *Replica) hurry() {
	for _, p := range r.peers {
		p.heartbeat, p.unhurried = p.heartbeat || p.unhurried, false
	}
}

// stepEarlyAck records an early acknowledgement. It does not show that the peer's disk works.
func (r *Replica) stepEarlyAck(m Message) {
	if p := r.peer(m.From); p != nil && m.Epoch == r.epoch && m.Durable <= r.log.last {
		p.received = max(p.received, m.Durable)
	}
}
