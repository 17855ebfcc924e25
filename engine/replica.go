package engine

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/control"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine/partition"
)

var (
	// ErrNotServing is returned when this replica cannot execute the request now.
	// Nothing was executed. The caller retries, because the map may soon name
	// another primary.
	ErrNotServing = partition.ErrNotServing
	// ErrOutcomeUnknown is returned for an entry that was appended, and that the
	// next primary may or may not commit.
	ErrOutcomeUnknown = peer.ErrOutcomeUnknown
	// ErrUnconfirmed is returned by [Replica.Confirm] if the other replicas did
	// not answer in time.
	ErrUnconfirmed = errors.New("the lease has run out and the replicas did not confirm the primary in time")
)

// Replica is this node's copy of one partition. It holds the state machine of
// the protocol and the requests that wait for it. The lock is held for
// computation only. The node's goroutines do all I/O.
//
// An application executes a write in these steps:
//
//	r.Lock()                       // the order of the log
//	at, err := r.Append(&o, entry) // ErrNotServing: nothing was appended
//	done := r.WaitFor(at.LSN, nil)
//	r.Unlock()
//	node.Flush(&o)                 // one disk write and one frame to each peer
//	err = <-done                   // nil: committed, else ErrOutcomeUnknown
//
// A read is linearizable if [Replica.Leased] or [Replica.Confirm] shows, after
// the request arrived, that this replica still is the only primary.
type Replica struct {
	node *Node
	id   uint32
	// incarnation is the assignment that the copy belongs to. Only the
	// reconcile goroutine uses it.
	incarnation uint64
	state       State
	// serving is the epoch in which this replica serves as primary, 0 if it
	// does not.
	serving atomic.Uint64
	// completeIn is the result of [partition.Replica.CompleteIn].
	completeIn atomic.Uint64
	divergence divergence

	mu sync.Mutex
	sm *partition.Replica
	// nextTick is the result of [partition.Replica.NextTick] after the last tick, or 0
	// after wake.
	nextTick time.Duration
	writes   []writeWaiter // sorted by LSN
	reads    map[uint64]chan bool
	// barriers are those that other partitions keep until an entry of this one is committed.
	barriers []*barrier
	// unreceivedBarriers are the barriers in this log whose awaited entries a follower may lack, oldest first.
	unreceivedBarriers []*barrier
	// earlyAcks wait for [Replica.Received].
	earlyAcks []writeWaiter
	// logDeferred is set on a follower whose last message asked for an early acknowledgement. The entries of that
	// message are queued, but the log has not been woken. The next other message wakes it.
	logDeferred bool
	// backlogs has the backlog of each learner, while this replica is the primary.
	backlogs map[partition.Member]*backlog
	acks     ackTimer
	// lost is set when the disk was found to lack acknowledged entries.
	lost atomic.Bool
	// released is set when the partition was unassigned from this node. If it
	// is assigned again, it gets a new Replica.
	released bool
}

type writeWaiter struct {
	lsn    uint64
	done   chan error
	notify func()
}

// ID returns the index of the partition.
func (r *Replica) ID() uint32 { return r.id }

// State returns the application's side of the replica.
func (r *Replica) State() State { return r.state }

// Serving returns the epoch in which this replica serves as the primary, or 0.
// No replica serves before the node's [Clock] is set.
func (r *Replica) Serving() uint64 {
	if !r.node.clock.IsSet() {
		return 0
	}
	return r.serving.Load()
}

// Lock locks the order of the log, the role, and the calls of [State]. The
// caller must not wait for anything while it holds the lock.
func (r *Replica) Lock() { r.mu.Lock() }

// Unlock is the counterpart of Lock.
func (r *Replica) Unlock() { r.mu.Unlock() }

// Append appends an entry to the log. The caller holds the lock, passes the
// outbox to [Node.Flush] after it has released the lock, and does not change the
// data any more. The error is ErrNotServing if nothing was appended.
func (r *Replica) Append(o *Outbox, data []byte) (partition.Position, error) {
	r.wake()
	at, err := r.sm.Propose(data)
	if err != nil {
		return at, ErrNotServing
	}
	r.timeAcks(at.LSN, len(data))
	r.carryOut(o, r.sm.Drain())
	o.clients = 1
	return at, nil
}

// WaitFor returns a channel that receives nil when the entry at lsn is
// committed, or ErrOutcomeUnknown when the role that appended it ends. Then it
// calls notify, with the lock held, if notify is not nil. The caller holds the
// lock.
func (r *Replica) WaitFor(lsn uint64, notify func()) chan error {
	done := make(chan error, 1)
	at := len(r.writes)
	for at > 0 && r.writes[at-1].lsn > lsn {
		at--
	}
	r.writes = slices.Insert(r.writes, at, writeWaiter{lsn, done, notify})
	return done
}

// Last returns the LSN of the last entry, and whether it is committed. The error
// is ErrNotServing if the replica does not serve in this epoch. The caller holds
// the lock.
func (r *Replica) Last(epoch uint64) (lsn uint64, committed bool, err error) {
	if role, now := r.sm.Role(); role != partition.Serving || now != epoch {
		return 0, false, ErrNotServing
	}
	lsn = r.sm.Last().LSN
	return lsn, r.sm.Commit() >= lsn, nil
}

// Committed returns the LSN of the last entry that this replica knows to be
// committed. The caller holds the lock.
func (r *Replica) Committed() uint64 { return r.sm.Commit() }

// Stored records that the storage has the effects of all entries through lsn on
// disk. A restart then does not need them any more.
func (r *Replica) Stored(lsn uint64) {
	log := r.node.commitLog.log
	r.do(func(sm *partition.Replica) {
		if r.released {
			return // the log may already belong to a newer copy
		}
		log.Applied(r.id, lsn)
		sm.Applied(lsn)
		sm.Retained(log.FirstLSN(r.id))
	})
}

// UnstoredLog returns how many bytes of the node's log must be kept because entries of
// this partition are not stored. That includes other partitions' entries and padding.
func (r *Replica) UnstoredLog() int64 { return r.node.commitLog.log.Unapplied(r.id) }

// Executed records that nothing needs the entries through lsn in memory any more,
// except for peers that are slightly behind. It is implied by Stored.
func (r *Replica) Executed(lsn uint64) {
	r.do(func(sm *partition.Replica) {
		if !r.released {
			sm.Applied(lsn)
		}
	})
}

// Fail stops the node permanently, because its disk cannot be trusted. It may be
// called with the replica locked.
func (r *Replica) Fail(err error) { r.node.Fail(err) }

// do runs f on the state machine and carries out the resulting output.
func (r *Replica) do(f func(*partition.Replica)) {
	var o Outbox
	r.during(&o, f)
	r.node.Flush(&o)
}

// during runs f on the state machine and adds the output to the outbox. The
// caller sends it with [Node.Flush].
func (r *Replica) during(o *Outbox, f func(*partition.Replica)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.wake()
	f(r.sm)
	r.carryOut(o, r.sm.Drain())
}

// wake advances the clock of the state machine if ticks were omitted. The caller holds the
// lock, and then uses the state machine.
func (r *Replica) wake() {
	if r.nextTick > 0 {
		r.nextTick = 0
		r.sm.Tick(time.Since(r.node.started))
	}
}

// tick advances the clock of the state machine if that is necessary. leased reports
// whether this node still has a lease.
func (r *Replica) tick(o *Outbox, now time.Duration, leased bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if now < r.nextTick && leased {
		return
	}
	r.acks.tick(r.sm.Commit(), r.node)
	r.sm.Tick(now)
	if !leased {
		r.sm.SessionInDoubt()
	}
	r.carryOut(o, r.sm.Drain())
	r.nextTick = r.sm.NextTick()
}

// carryOut queues the output for the goroutines that act on it later.
// The caller holds the lock.
func (r *Replica) carryOut(o *Outbox, out partition.Output) {
	n := r.node
	role, _ := r.sm.Role()
	if role != partition.Serving {
		r.serving.Store(0) // first, so that no read is served after another node learns that this one stopped
	}
	o.gather(&out, role)
	r.followLog(out.Writes)
	if len(out.Writes) > 0 {
		n.commitLog.enqueue(r, out.Writes)
	}
	for _, m := range out.Messages {
		n.peers.send(r.id, m)
	}
	for _, to := range out.Ready {
		n.peers.ready(r.id, to)
	}
	if len(out.Committed) > 0 {
		r.state.Commit(out.Committed)
		r.answerWrites(out.Committed[len(out.Committed)-1].LSN, nil)
	}
	for _, m := range out.Notices { // after Commit, so that no follower shows a write before this node does
		n.peers.notify(r.id, m)
	}
	if len(r.barriers) > 0 {
		r.releaseBarriers(o)
	}
	if len(r.earlyAcks) > 0 {
		r.answerEarlyAcks()
	}
	for _, c := range out.Confirmed {
		if ch := r.reads[c.Ticket]; ch != nil {
			delete(r.reads, c.Ticket)
			ch <- c.OK
		}
	}
	if out.InSync != nil {
		n.proposals.InSync(r.id, *out.InSync)
	}
	if out.Transfer != nil {
		n.proposals.Transfer(r.id, *out.Transfer)
	}
	for _, v := range out.Verify {
		n.comparisons.Begin(comparedReplica{r}, v)
	}
	for _, m := range out.Refused {
		n.comparisons.Refuse(r.id, m)
	}
	if out.Snapshot != nil {
		n.copies.Want(r.id, copyReplica{r}, *out.Snapshot)
	}
	if out.RoleChanged {
		r.roleChanged()
	}
	if out.Lost {
		r.reportLost()
	}
	if out.Fatal != nil {
		r.reportContradiction(out.Fatal)
	}
	r.sm.Recycle(&out)
}

// reportLost asks the control plane to assign this copy again, because the disk
// lacks acknowledged entries. The copy then catches up as a learner.
func (r *Replica) reportLost() {
	self, view := r.sm.Self(), r.sm.View()
	if self == (partition.Member{}) {
		return // the replica reports again when it has a map
	}
	if r.lost.CompareAndSwap(false, true) {
		level := slog.LevelDebug
		if r.node.forgetful.CompareAndSwap(false, true) {
			level = slog.LevelError // once, not for each partition
		}
		r.node.log.Log(r.node.ctx, level, "the disk lacks acknowledged writes; they are copied from the other replicas", "partition", r.id, "log_ends_at", r.sm.Last().LSN)
	}
	r.node.proposals.RebuildReplica(control.RebuildReplicaRequest{Partition: int(r.id), Epoch: view.Epoch, Member: clusterkit.Member(self)})
}

// markCorrupt marks the stored copy as damaged, so that it is replaced. The copy
// has committed entries that the primary does not have.
func (r *Replica) markCorrupt(cause error) {
	r.node.log.Error("this copy contradicts the primary and must be replaced", "partition", r.id, "err", cause)
	r.state.AfterApplied(func() {
		c, _ := r.node.storage.Checkpoint(r.id)
		r.node.storage.MarkCorrupt(r.id, c.Generation, cause.Error())
	})
}

// answerWrites sends the outcome to the writes through an LSN.
func (r *Replica) answerWrites(through uint64, err error) {
	i := 0
	for ; i < len(r.writes) && r.writes[i].lsn <= through; i++ {
		w := &r.writes[i]
		w.done <- err
		if w.notify != nil {
			w.notify()
		}
	}
	r.writes = partition.DropFirst(r.writes, i)
}

// roleChanged publishes whether the replica serves. If the replica is no longer
// primary, pending writes get an unknown outcome, because the next primary may
// still commit them.
func (r *Replica) roleChanged() {
	role, epoch := r.sm.Role()
	if role == partition.Serving && r.serving.Swap(epoch) != epoch {
		r.node.log.Info("serving", "partition", r.id, "epoch", epoch)
		if r.lost.Load() && !r.node.servesLoss.Swap(true) {
			r.node.log.Error(lossWarning)
		}
	}
	if role == partition.Follower {
		r.backlogs = nil
		r.acks.stop()
		r.state.Deposed()
		r.answerWrites(^uint64(0), ErrOutcomeUnknown)
	}
	r.node.log.Debug("role", "partition", r.id, "role", role.String(), "epoch", epoch)
	r.node.changed.Notify()
}

// Leased reports whether the lease of this node's session still covers the
// epoch. It must read the map after the lease. The lease of a new session
// counts only once the node has the map that the session began with. If another
// node has led since, that map has a later epoch.
func (r *Replica) Leased(epoch uint64) bool {
	if !r.node.cluster.HoldsLease() {
		return false
	}
	m := r.node.cluster.Map()
	return m != nil && m.Partitions[r.id].Epoch == epoch && r.serving.Load() == epoch
}

// Confirm asks every replica that commits depend on whether the epoch is still
// the latest. It takes the place of the lease check when the lease has run out.
// Like [Replica.Leased], it gets the epoch in which the read took its value.
// The error is ErrNotServing, or ErrUnconfirmed when the context ends.
func (r *Replica) Confirm(ctx context.Context, epoch uint64) error {
	r.mu.Lock()
	r.wake()
	ticket, err := r.sm.Confirm(epoch)
	if err != nil {
		r.mu.Unlock()
		return ErrNotServing
	}
	answer := make(chan bool, 1)
	r.reads[ticket] = answer
	var o Outbox
	r.carryOut(&o, r.sm.Drain())
	r.mu.Unlock()
	r.node.Flush(&o)
	select {
	case ok := <-answer:
		if !ok {
			return ErrNotServing
		}
		return nil
	case <-ctx.Done():
		r.mu.Lock()
		delete(r.reads, ticket)
		r.mu.Unlock()
		return fmt.Errorf("partition-%d: %w", r.id, ErrUnconfirmed)
	}
}

// next returns the next message to a peer. Entries that are no longer in memory
// are read from the log, about readBytes of them. If that is necessary and mayWait
// is false, next returns wait=true and takes no message.
func (r *Replica) next(to partition.Member, mayWait bool, readBytes int) (m partition.Message, wait, ok bool) {
	for {
		r.mu.Lock()
		if !mayWait && r.sm.MustLoad(to) {
			r.mu.Unlock()
			return m, true, false
		}
		m, load, ok := r.sm.NextAppend(to)
		r.mu.Unlock()
		if !ok || !load {
			return m, false, ok
		}
		entries := r.node.commitLog.read(r.id, m.Prev.LSN+1, readBytes)
		r.mu.Lock()
		if len(entries) == 0 {
			r.sm.Retained(r.node.commitLog.log.FirstLSN(r.id))
		}
		m, ok = r.sm.Loaded(m, entries)
		r.mu.Unlock()
		if ok {
			return m, false, true
		}
	}
}
