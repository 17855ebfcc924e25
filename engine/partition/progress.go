package partition

import (
	"cmp"
	"slices"
	"time"
)

// stage is the way in which a primary sends entries to a peer.
type stage uint8

const (
	// probing: the primary searches for the position where the logs agree, with one
	// message at a time.
	probing stage = iota
	// streaming: the logs agree through match, and the primary sends entries
	// without waiting for answers.
	streaming
	// behind: the peer needs entries that the primary's log no longer holds.
	behind
)

// progress is the primary's state for one peer, during one epoch.
//
// Invariant: match < next <= log.last+1
type progress struct {
	member Member
	state  stage
	// match is the LSN through which the peer's log is on disk and equals this one.
	match uint64
	// received is the LSN of the peer's last early acknowledgement. unhurried is set while the peer may not
	// have begun to write these entries to its disk.
	received  uint64
	unhurried bool
	// next is the LSN of the next entry to send.
	next uint64
	// probeStart is the value of next when the last probe began.
	probeStart uint64
	// inflight are the messages with entries that the peer has not acknowledged,
	// oldest first. bytes is their total size.
	inflight []sent
	bytes    int
	// waiting: a probe is in flight.
	waiting bool
	// held: the caller has paused the entries for this peer.
	held bool
	// batchBytes is the caller's limit for the entries of one message, or 0.
	batchBytes int
	// loading: the caller is reading entries from the disk.
	loading bool
	sentAt  time.Duration
	heard   time.Duration
	// reached is when the peer last sent any answer, even NotMember.
	reached   time.Duration
	heartbeat bool // a message is due, even without entries
	// unanswered: the peer has accepted no message since the last one was sent.
	unanswered bool
	// commit is the highest commit LSN that the peer has reported.
	commit uint64

	// surveyed: the peer has answered the survey, and its log ends at end.
	surveyed bool
	end      Position

	// A learner catches up in rounds, see [Replica.caughtUp]. The current round
	// began at roundBegan, when the log ended at roundEnd. rounds counts the
	// finished ones.
	roundEnd   uint64
	roundBegan time.Duration
	rounds     int

	// joined: the peer is a learner whose acknowledgements are required. It may be
	// proposed as in-sync when it has every entry through joinLSN and its copy
	// equals the primary's.
	joined     bool
	joinLSN    uint64
	comparison comparison
}

type sent struct {
	last  uint64
	bytes int
}

func newProgress(m Member, next uint64, now time.Duration) *progress {
	return &progress{member: m, next: next, probeStart: next, roundEnd: next - 1, roundBegan: now, heard: now, reached: now, sentAt: now, heartbeat: true}
}

// wantsAppend reports whether NextAppend has a message for the peer.
func (p *progress) wantsAppend(r *Replica) bool {
	return r.appends() && (p.heartbeat || p.takesEntries(r))
}

// takesEntries reports whether entries can be sent to the peer now.
func (p *progress) takesEntries(r *Replica) bool {
	return !p.waiting && !p.loading && !p.held && p.state != behind &&
		p.next <= r.log.last && p.bytes < r.cfg.MaxInflightBytes
}

// idle reports whether the peer has nothing left to receive or to answer.
func (p *progress) idle(r *Replica) bool {
	return !p.heartbeat && !p.unanswered && p.state == streaming && p.match == r.log.last && p.commit == r.log.last
}

// idleDue reports whether an idle peer gets a heartbeat now. All idle peers are asked at the
// same tick, so that suspect can compare them.
func (p *progress) idleDue(r *Replica) bool {
	return r.now/r.cfg.IdleHeartbeat != p.sentAt/r.cfg.IdleHeartbeat
}

// MustLoad reports whether NextAppend would ask the caller to load entries for a
// peer. It changes nothing. A caller that cannot read the log itself can leave the
// call of NextAppend to another goroutine.
func (r *Replica) MustLoad(to Member) bool {
	p := r.peer(to)
	return p != nil && r.appends() && p.takesEntries(r) && p.next < r.log.tailFirst()
}

// appends reports whether this primary may send its log. It may once the first
// entry of the epoch is in the log.
func (r *Replica) appends() bool { return r.role >= Recovering && r.noop != 0 }

// NextAppend returns the next message for a peer. ok is false if there is nothing
// to send. If load is true, the entries of the message are not in memory. The
// caller then reads them from the log, starting at Prev.LSN+1, and calls
// [Replica.Loaded].
func (r *Replica) NextAppend(to Member) (m Message, load, ok bool) {
	p := r.peer(to)
	if p == nil || !p.wantsAppend(r) {
		return Message{}, false, false
	}
	m = Message{Kind: Append, From: r.self, To: to, Epoch: r.epoch, Commit: r.commit, Hint: r.log.lastPosition()}
	m.Durable = p.match
	if slices.Contains(r.view.InSync, to) {
		m.Durable = max(p.match, r.commit)
	}
	due := p.heartbeat
	p.heartbeat, p.sentAt, p.unanswered = false, r.now, true
	if p.state == behind {
		m.Kind, m.Prev = Behind, r.log.base
		return m, false, true
	}
	m.Prev = r.log.position(p.next - 1)
	if !p.takesEntries(r) {
		return m, false, due
	}
	entries, inMemory := r.log.entries(p.next, cmp.Or(p.batchBytes, r.cfg.MaxBatchBytes))
	if !inMemory {
		p.loading = true
		return m, true, true
	}
	m.Entries = entries
	p.sent(entries)
	r.askEarlyAck(p, &m)
	return m, false, true
}

// Loaded completes a message for which NextAppend asked the caller to load entries.
// It must be called once for each such message.
//
// It returns false if the message must not be sent: the replica no longer leads the
// epoch, or there are no entries. No entries means that the log no longer holds
// them, and the peer has to fetch a snapshot.
func (r *Replica) Loaded(m Message, entries []Entry) (Message, bool) {
	p := r.peer(m.To)
	if p == nil || r.role == Follower || r.epoch != m.Epoch {
		return m, false
	}
	if p.loading = false; p.next != m.Prev.LSN+1 {
		return m, false
	}
	if len(entries) == 0 {
		r.fallBehind(p)
		return m, false
	}
	m.Entries = entries
	m.Hint = r.log.lastPosition()
	p.sent(entries)
	return m, true
}

func (p *progress) sent(entries []Entry) {
	size := 0
	for _, e := range entries {
		size += e.size()
	}
	last := entries[len(entries)-1].LSN
	p.inflight = append(p.inflight, sent{last, size})
	p.bytes += size
	if p.next = last + 1; p.state == probing {
		p.waiting = true
	}
}

// probe restarts the search for the position where the logs agree, at next.
func (p *progress) probe(next uint64) {
	p.state, p.next, p.waiting = probing, max(next, p.match+1), false
	p.probeStart = p.next
	p.inflight, p.bytes = nil, 0
	p.heartbeat = true
}

// fallBehind records that the peer needs a snapshot. A learner's acknowledgements
// are then no longer required.
func (r *Replica) fallBehind(p *progress) {
	p.probe(p.next)
	p.state = behind
	p.leave()
	r.tryCommit()
}

// join makes the acknowledgements of a learner required.
func (p *progress) join(lsn uint64) {
	p.joined, p.joinLSN, p.held = true, lsn, false
	p.comparison = comparison{refused: p.comparison.refused}
}

// leave reverses join. The member still counts while a proposal in flight names it.
func (p *progress) leave() { p.joined, p.comparison.ticket = false, 0 }

// acknowledge records that the peer has every entry through lsn on its disk.
func (p *progress) acknowledge(lsn uint64) {
	p.match = max(p.match, lsn)
	if p.state != streaming {
		p.state, p.waiting = streaming, false
	}
	p.next = max(p.next, p.match+1)
	n := 0
	for n < len(p.inflight) && p.inflight[n].last <= p.match {
		p.bytes -= p.inflight[n].bytes
		n++
	}
	p.inflight = DropFirst(p.inflight, n)
}

// Hold pauses or resumes the entries for a learner. Heartbeats continue. It does
// not pause members whose acknowledgements are required, because writes wait for
// them. After resuming, the caller has to call [Replica.NextAppend] again.
func (r *Replica) Hold(to Member, hold bool) {
	if p := r.peer(to); p != nil {
		p.held = hold && !p.joined && !r.proposed(to) && !slices.Contains(r.view.InSync, to)
	}
}

// LimitBatch limits the entries in each message to a peer, below [Config.MaxBatchBytes]. 0 removes the limit.
func (r *Replica) LimitBatch(to Member, bytes int) {
	if p := r.peer(to); p != nil {
		p.batchBytes = min(bytes, r.cfg.MaxBatchBytes)
	}
}

// Unsent returns how many entries through an LSN have yet to be sent to a peer, and whether the peer
// accepts messages. A peer that needs a snapshot gets no entries.
func (r *Replica) Unsent(to Member, through uint64) (entries uint64, accepts bool) {
	p := r.peer(to)
	if p == nil || p.state == behind || p.next > through {
		return 0, false
	}
	return through - p.next + 1, !r.silent(p)
}

// Reconnected reports that the connection to a peer is new, so messages may have
// been lost. The primary continues after the last acknowledged entry. If there is none in this
// epoch, it repeats its last probe, because the peer may already have most of the log.
func (r *Replica) Reconnected(to Member) {
	if p := r.peer(to); p != nil {
		p.probe(p.probeStart)
	}
}
