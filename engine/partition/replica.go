package partition

import (
	"fmt"
	"slices"
	"time"
)

// Recovered is the state that a replica reads from its disk at the start.
type Recovered struct {
	State State
	// Base is the position where the log on disk begins. It is committed. Last is the LSN
	// of the last entry, and Runs has the first entry of each epoch above Base, in order.
	Base Position
	Last uint64
	Runs []Position
	// Applied is the position of the last entry that the storage has applied.
	Applied Position
	// Commit is the Commit of the last [Write] with entries. The replica starts with
	// this commit LSN, or with that of Applied if it is higher. The caller has to pass
	// the entries between the two to the application.
	Commit uint64
	// Uncommitted are the entries above Applied, Commit and Base.
	Uncommitted []Entry
}

// Replica runs the replication protocol of one partition on one node. It is not
// safe for concurrent use. After each call the caller must call [Replica.Drain] and
// carry out the returned Output.
//
// Invariant: commit <= log.last
type Replica struct {
	cfg  Config
	now  time.Duration
	out  Output
	view View
	self Member // zero if the node is not a member

	role  Role
	epoch uint64 // the epoch that role belongs to, 0 for a Follower
	noop  uint64 // LSN of the epoch's first entry, 0 until it is appended
	mark  uint64 // LSN of the last mark in this epoch

	state       State // the latest state, perhaps not on disk yet
	stateSynced State // the state on disk
	log         history
	synced      uint64 // the log is on disk through this LSN
	writes      []pendingWrite
	lastSeq     uint64

	commit  uint64
	applied uint64
	// settled is when the primary last committed an entry or had none to commit.
	settled time.Duration
	// writable is when the primary last accepted writes, or when the control plane
	// last began a new epoch.
	writable time.Duration

	// Fields of a follower. The log equals the log of the primary of epoch
	// state.Promise through matched. leaderCommit is that primary's commit LSN.
	matched      uint64
	leaderCommit uint64
	replies      []pendingReply
	// completeIn is the last epoch in which the log has reached the end of the primary's.
	// See followerreads.go.
	completeIn uint64
	fetching   bool
	// fetchCause is the Behind message that began the last fetch of a snapshot.
	fetchCause Message
	// full is set by SetFull. starving is set after the replica has refused data for that
	// reason, until there is space or another epoch.
	full, starving bool

	// Fields of a primary.
	peers      []*progress   // in the order of the view, so that a simulation replays exactly
	proposal   *InSyncChange // in flight until a later version is seen
	proposedAt time.Duration
	reads      confirmation
	handover   handover
	tickets    uint64   // the last ticket issued for a comparison
	barriers   []uint64 // in ascending order: see [Replica.AddBarrier]
	laggards   laggards

	// slowNodes is the argument of SetSlow.
	slowNodes []string
	// wantsEarlyAcks is the argument of WantEarlyAcks.
	wantsEarlyAcks uint64
	// proven: the log is known to contain every committed entry. See survey.go.
	// wasProven: it was, until [Replica.RequireSurvey].
	proven, wasProven      bool
	surveyEnd, surveyAsked time.Duration
	// lost: the disk lacks entries that this replica has acknowledged.
	lost         bool
	lostReported time.Duration

	// overtaken is the highest epoch that a member has reported as newer than this
	// primary's. blockedSince is when tickEpoch last did not have to act.
	overtaken    uint64
	blockedSince time.Duration
	// activated is the last epoch that this process has begun to lead.
	activated uint64

	// mayAbdicate is the earliest time of the next abdication.
	mayAbdicate time.Duration

	dead bool
}

// pendingWrite is a write that is not known to be on disk.
type pendingWrite struct {
	seq      uint64
	state    State
	hasState bool
	last     uint64 // once synced, the log is on disk through this LSN; 0 if the write has no entries
}

// pendingReply is an answer that must wait until the write with sequence number
// after is on disk.
type pendingReply struct {
	after uint64
	msg   Message
}

// New returns a replica that continues from the state on its disk. It starts as a
// follower, and leads only an epoch that the control plane begins later.
func New(cfg Config, rec Recovered) (*Replica, error) {
	at := rec.Applied
	r := &Replica{cfg: cfg, state: rec.State, stateSynced: rec.State, applied: at.LSN, commit: at.LSN}
	r.log = history{base: rec.Base, last: rec.Last}
	before := rec.Base
	for _, first := range rec.Runs {
		if first.Epoch < before.Epoch {
			return nil, fmt.Errorf("partition log: the epoch of %v follows that of %v", first, before)
		}
		r.log.runs = append(r.log.runs, run{first.Epoch, first.LSN})
		before = first
	}
	if at.LSN < rec.Base.LSN || at.LSN > r.log.last || r.log.position(at.LSN) != at {
		// The log and the storage do not meet. If the storage is ahead, it
		// installed a snapshot, and the process ended before the log was reset to
		// begin above it. If the storage is behind the start of the log, it has
		// lost entries that the log no longer holds.
		r.lost = at.LSN < rec.Base.LSN
		r.resetLog(at)
		return r, nil
	}
	r.commit = max(at.LSN, rec.Commit)
	if r.commit+uint64(len(rec.Uncommitted)) != r.log.last {
		return nil, fmt.Errorf("partition log: %d entries after the committed ones, which end at %d, but the last entry is %d", len(rec.Uncommitted), r.commit, r.log.last)
	}
	for i, e := range rec.Uncommitted {
		if lsn := r.commit + 1 + uint64(i); e.Position() != r.log.position(lsn) {
			return nil, fmt.Errorf("partition log: entry %v where %v was expected", e.Position(), r.log.position(lsn))
		}
		r.log.tail = append(r.log.tail, e)
		r.log.bytes += e.size()
	}
	r.synced = r.log.last
	return r, nil
}

// Drain returns the work that has accumulated since the last call of Drain.
func (r *Replica) Drain() Output {
	if r.role != Follower {
		for _, p := range r.peers {
			if p.wantsAppend(r) {
				r.out.Ready = append(r.out.Ready, p.member)
			}
		}
	}
	out := r.out
	r.out = Output{}
	return out
}

// Recycle hands back the memory of an Output that the caller has carried out, and no longer uses. It is
// optional, and saves the allocations of the next Output. The entries stay valid.
func (r *Replica) Recycle(done *Output) {
	r.out.Writes = append(Emptied(done.Writes), r.out.Writes...)
	r.out.Messages = append(Emptied(done.Messages), r.out.Messages...)
	r.out.Notices = append(Emptied(done.Notices), r.out.Notices...)
	r.out.Ready = append(Emptied(done.Ready), r.out.Ready...)
}

// Role returns the role of the replica and its epoch. The epoch of a follower is 0.
func (r *Replica) Role() (Role, uint64) { return r.role, r.epoch }

// View returns the latest view.
func (r *Replica) View() View { return r.view }

// Self returns this replica's own membership, or zero if it is not a member.
func (r *Replica) Self() Member { return r.self }

// Promise returns the highest epoch that the replica has taken part in.
func (r *Replica) Promise() uint64 { return r.state.Promise }

// Commit returns the LSN of the last entry that the replica knows to be committed.
func (r *Replica) Commit() uint64 { return r.commit }

// Last returns the position of the last entry of the log.
func (r *Replica) Last() Position { return r.log.lastPosition() }

// Configure applies a new view from the control plane. It ignores views that are
// older than the current one.
func (r *Replica) Configure(v View) {
	if r.dead || v.Version < r.view.Version {
		return
	}
	r.welcome(v.Absent)
	if v.Version == r.view.Version {
		r.view.Absent = v.Absent
		r.view.Departing = v.Departing
		r.tryCommit()
		return
	}
	if v.Epoch > r.view.Epoch {
		r.writable = r.now
	}
	r.view = v
	r.self = Member{}
	for _, m := range v.Members {
		if m.Node == r.cfg.Node && m.Store == r.cfg.Store {
			r.self = m
		}
	}
	if r.self == (Member{}) {
		r.stepDown()
		return
	}
	if r.role != Follower && v.Epoch > r.epoch {
		r.stepDown()
	}
	r.join()
	switch {
	case r.role != Follower:
		r.reconfigure()
	case v.Primary == r.self && v.Epoch > r.state.Promise:
		r.activate()
	}
}

// join writes the promise of a member that is new or has been assigned again. The
// member answers no request before the promise is on disk.
func (r *Replica) join() {
	if r.state.Incarnation == r.self.Incarnation {
		return
	}
	promise := r.view.Epoch
	r.lost = false
	if slices.Contains(r.view.InSync, r.self) {
		// A member that is in-sync although it has never answered is part of the
		// first assignment. It may still lead this epoch, so it promises the one
		// before.
		promise--
		if r.state.Incarnation != 0 {
			r.reportLost() // the disk belongs to an earlier assignment
		}
	}
	r.matched = 0
	r.writeState(State{Promise: max(promise, r.state.Promise), Incarnation: r.self.Incarnation})
}

// activate starts the role of primary in the epoch of the view. The promise is
// written before any message of the epoch is sent, so that a crash cannot lead to
// two logs of the same epoch.
func (r *Replica) activate() {
	r.setRole(Activating, r.view.Epoch)
	r.activated = r.epoch
	r.matched, r.leaderCommit = 0, 0
	r.noop = 0
	r.wantsEarlyAcks = 0
	r.barriers = nil
	r.peers, r.proposal, r.handover = nil, nil, handover{}
	r.writeState(State{Promise: r.epoch, Incarnation: r.self.Incarnation})
	if r.proven {
		r.open()
	}
	r.reconfigure()
	if r.proven {
		r.removeSilent() // a member that died with the old primary, or was it
		r.removeSlow()
	}
}

// open appends the no-op that begins the epoch.
func (r *Replica) open() {
	r.lost = false // no other copy is more complete
	r.noop = r.log.last + 1
	r.mark = r.noop
	r.appendLocal([]Entry{{Epoch: r.epoch, LSN: r.noop}})
}

func (r *Replica) startRecovery() {
	r.setRole(Recovering, r.epoch)
	for _, p := range r.peers {
		p.heard, p.reached = r.now, r.now
	}
}

// reconfigure updates the primary's peers, and all that depends on them, to the
// view.
func (r *Replica) reconfigure() {
	if r.proposal != nil && r.view.Version > r.proposal.Version {
		r.proposal = nil
	}
	known := r.peers
	r.peers = nil
	for _, m := range r.view.Members {
		if m == r.self {
			continue
		}
		p := newProgress(m, r.log.last+1, r.now)
		for _, k := range known {
			if k.member == m {
				p = k
			}
		}
		if slices.Contains(r.view.InSync, m) {
			p.leave()
			p.held = false
		}
		r.peers = append(r.peers, p)
	}
	r.forgiveReads()
	r.abandonHandover()
	r.finishSurvey()
	r.tryCommit()
}

// peer returns the progress of m, or nil if m is not a peer.
func (r *Replica) peer(m Member) *progress {
	for _, p := range r.peers {
		if p.member == m {
			return p
		}
	}
	return nil
}

// stepDown makes the replica a follower. The next primary may still commit entries
// that this one appended and could not commit.
func (r *Replica) stepDown() {
	if r.role == Follower {
		return
	}
	r.setRole(Follower, 0)
	r.failReads()
	r.peers, r.proposal, r.handover = nil, nil, handover{}
	r.matched, r.leaderCommit = 0, 0
}

func (r *Replica) setRole(role Role, epoch uint64) {
	r.role, r.epoch = role, epoch
	r.out.RoleChanged = true
}

// Synced reports that all writes through sequence number seq are on disk.
func (r *Replica) Synced(seq uint64) {
	durable := 0
	for ; durable < len(r.writes) && r.writes[durable].seq <= seq; durable++ {
		w := r.writes[durable]
		if w.hasState {
			r.stateSynced = w.state
		}
		r.synced = max(r.synced, w.last)
	}
	r.writes = DropFirst(r.writes, durable)
	n := 0
	for n < len(r.replies) && r.replies[n].after <= seq {
		r.send(r.replies[n].msg)
		n++
	}
	r.replies = DropFirst(r.replies, n)
	switch {
	case r.role == Activating && r.stateSynced.Promise >= r.epoch:
		r.startRecovery()
		if r.noop == 0 {
			r.startSurvey()
			return
		}
		fallthrough
	case r.role != Follower:
		r.hurry()
		r.tryCommit()
		r.completeJoins()
		r.relinquish()
	default:
		r.followCommit()
	}
}

// Applied reports that the caller no longer needs the entries through lsn in memory.
func (r *Replica) Applied(lsn uint64) {
	if lsn <= r.applied {
		return
	}
	r.applied = lsn
	r.trimTail()
}

// Retained reports that the log on disk no longer holds entries below first.
func (r *Replica) Retained(first uint64) {
	if first > 0 && first-1 <= r.applied {
		r.log.raiseBase(first - 1)
	}
}

// trimTail drops the data of entries from memory that the storage holds and no peer
// needs. It keeps up to TailBytes for peers that are slightly behind.
func (r *Replica) trimTail() {
	needed := r.log.last + 1
	for _, p := range r.peers {
		if p.state != behind {
			needed = min(needed, p.match+1)
		}
	}
	r.log.forget(min(r.applied, needed-1))
	for r.log.bytes > r.cfg.TailBytes && r.log.tailFirst() <= r.applied {
		r.log.forget(r.log.tailFirst())
	}
}

// Step handles a message from another replica.
func (r *Replica) Step(m Message) {
	if r.dead {
		return
	}
	switch m.Kind {
	case Append, Confirm, Behind:
		r.stepRequest(m)
	case AppendReply, ConfirmReply:
		r.stepReply(m)
	case Committed:
		r.stepCommitted(m)
	}
}

func (r *Replica) send(m Message) { r.out.Messages = append(r.out.Messages, m) }

// advance raises the commit LSN and adds the entries to Output.Committed.
func (r *Replica) advance(to uint64) {
	if to <= r.commit {
		return
	}
	first := r.log.tailFirst()
	entries := r.log.tail[r.commit+1-first : to+1-first]
	if len(r.out.Committed) == 0 {
		r.out.Committed = slices.Clip(entries)
	} else {
		r.out.Committed = append(r.out.Committed, entries...)
	}
	r.commit, r.settled = to, r.now
}

// fail stops the replica for good, because the disk contradicts the protocol.
func (r *Replica) fail(cause *ContradictionError) {
	r.stepDown()
	r.dead = true
	r.out.Fatal = cause
}
