package sim

import (
	"reflect"
	"slices"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/execute"
	_ "github.com/skshohagmiah/clusterkit/kvstore/internal/redis/datatype" // it registers its commands
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
)

// node is a simulated node: the state that survives a crash, and a process that
// may be down or paused.
type node struct {
	w     *world
	id    int
	name  string
	rate  float64       // of its clock
	ahead time.Duration // how far its time of day is ahead of the true one
	disk  Disk
	// backup is an earlier state of the disk, nil if there is none.
	backup *Disk
	// owed is where the log ended before the disk lost a part of it, 0 if it never
	// did. Until the node has committed that many entries, some may be missing.
	owed uint64
	// reported is the last member that this node reported as lost. The control
	// plane may replace it at any time.
	reported partition.Member

	// incarnation identifies the node's latest session. The control plane keeps
	// it, and it only increases.
	incarnation uint64

	// The fields below belong to the running process.
	process uint64 // increases with every start and crash, to drop events of earlier processes
	up      bool
	paused  time.Duration // end of the pause
	replica *partition.Replica

	unsynced []partition.Write // written, not fsynced
	syncing  bool

	committed uint64            // the last LSN whose effects are visible
	items     Items             // the visible state of all keys
	backlog   []partition.Entry // committed, but not yet in the storage
	storing   bool
	marks     map[uint64]uint64 // digests of the storage at empty entries, by LSN

	primary *execute.Partition
	// dirty has the keys for which the node cannot answer a read as a follower.
	dirty   *execute.DirtyKeys
	expiry  expiryClock
	waiting []waiter // sorted by LSN
	reads   []waiter // sorted by ticket
	// beginning are the requests within [execute.Attempt.Begin], the earliest one first.
	beginning []*env
	// recovering is set while a task recovers transactions.
	recovering bool
	// members is nil until the process has coordinated a transaction.
	members *txn.Waitlist

	leaseEnd time.Duration // on the node's clock
	leaseFor uint64        // session incarnation
	// The read lease lasts until readLeaseEnd, and counts from the version readLeaseView on.
	readLeaseEnd  time.Duration
	readLeaseView uint64
	view          partition.View
	viewOf        uint64 // highest session incarnation that a received view includes
	// born is the first session incarnation of this process. The process ignores
	// older views, because the primary that they name may be an earlier process of
	// this node.
	born    uint64
	stalled bool // the replica gets new views later
}

func newNode(w *world, id int) *node {
	n := &node{w: w, id: id, name: string(rune('A' + id)), rate: w.clockRate(), ahead: w.between(-w.plan.apart, w.plan.apart)}
	n.format()
	return n
}

// format gives the node an empty disk.
func (n *node) format() {
	n.disk = NewDisk(n.name + strconv.FormatUint(n.w.queue.Pushed(), 10))
	n.owed = 0
}

// later runs do on this process after d, unless the process has ended by then.
func (n *node) later(d time.Duration, do func()) {
	n.w.queue.Push(n.w.now+d, event{node: n, process: n.process, do: do})
}

// start starts a process, which recovers from the disk and opens a session.
func (n *node) start() {
	w := n.w
	n.process++
	n.up, n.paused = true, 0
	n.unsynced, n.syncing = nil, false
	n.backlog, n.storing, n.marks = nil, false, map[uint64]uint64{}
	n.leaseEnd, n.leaseFor, n.viewOf, n.view, n.stalled = 0, 0, 0, partition.View{}, false
	n.expiry = n.timeOfDay()
	n.primary = execute.NewPartition(w.partition, new(execute.Absences), latchOf)
	n.dirty = execute.NewDirtyKeys(latchOf)
	n.readLeaseEnd, n.readLeaseView = 0, 0
	n.beginning = nil
	n.recovering = false
	n.members = nil
	cfg := partition.DefaultConfig(n.name, n.disk.Store)
	cfg.SilentAfter, cfg.SurveyTimeout = 300*time.Millisecond, 5*time.Second
	cfg.TailBytes, cfg.MaxBatchBytes = 60, 200
	recovered := n.disk.Recover()
	r, err := partition.New(cfg, recovered)
	if err != nil {
		w.violate(Start, "%s does not start: %v", n.name, err)
	}
	n.replica = r
	stored := n.disk.Storage.Clone()
	n.items, n.committed = stored.Items, stored.At.LSN
	for through := r.Commit(); n.committed < through; {
		entries := n.disk.Read(n.committed + 1)
		n.commit(entries[:min(uint64(len(entries)), through-n.committed)])
	}
	n.logged(recovered.Uncommitted)
	n.incarnation++
	n.born = n.incarnation
	w.note("start", n.id, n.committed, n.incarnation, 0)
	n.tick()
	n.register()
	n.renew()
	n.repair()
}

// crash ends the process. Data that was written but not fsynced may survive in
// part, or not at all.
func (n *node) crash() {
	if !n.up {
		return
	}
	w := n.w
	keep := 0
	if total := Records(n.unsynced); w.chance(0.5) {
		keep = w.rng.IntN(total + 1)
	}
	w.note("crash", n.id, uint64(keep), 0, 0)
	w.count(crashes)
	n.disk.Tear(n.unsynced, keep)
	n.up = false
	n.process++
	n.waiting, n.reads = nil, nil
}

func (n *node) tick() {
	n.drain()
	now := n.clock()
	needless := now < n.replica.NextTick()
	n.replica.Tick(now)
	out := n.replica.Drain()
	if needless && !reflect.ValueOf(out).IsZero() {
		n.w.violate(Recovery, "%s would omit a tick that leads to %+v", n.name, out)
	}
	n.carryOut(out)
	if !n.holdsLease() {
		n.replica.SessionInDoubt()
	}
	n.backUp()
	n.later(n.w.between(20*time.Millisecond, 60*time.Millisecond), n.tick)
}

// renew renews the session and its lease at regular intervals. It also asks for
// the current view.
func (n *node) renew() {
	c, inc, process, s := n.w.control, n.incarnation, n.process, n.clock()
	n.w.toControl(n, func() {
		open, version := c.renew(n, inc), c.view.Version
		c.push(n)
		n.w.toNode(controlPlane, n, func() {
			if process == n.process {
				n.renewed(inc, s, open, version)
			}
		})
	})
	n.later(renewal, n.renew)
}

// renewed handles the answer to a renewal that was sent at s. The control plane then had a version of the view.
func (n *node) renewed(incarnation uint64, s time.Duration, open bool, version uint64) {
	switch {
	case incarnation != n.incarnation:
	case open:
		n.leaseEnd, n.leaseFor = max(n.leaseEnd, s+lease), incarnation
		if s+readLease > n.readLeaseEnd {
			n.readLeaseEnd, n.readLeaseView = s+readLease, version
		}
	case n.viewOf >= incarnation: // the session was open before
		n.incarnation++
		n.register()
	}
}

func (n *node) register() {
	c, inc, store := n.w.control, n.incarnation, n.disk.Store
	n.w.toControl(n, func() { c.register(n, store, inc) })
	n.later(100*time.Millisecond, func() {
		if n.viewOf < inc && inc == n.incarnation {
			n.register()
		}
	})
}

// learn handles a view from the control plane. The view includes everything up
// to the opening of the node's session with that incarnation. The replica may
// receive the view later.
func (n *node) learn(v partition.View, incarnation uint64) {
	if v.Version < n.view.Version || incarnation < n.born {
		return
	}
	n.view, n.viewOf = v, max(n.viewOf, incarnation)
	if n.discard() {
		return
	}
	n.confirmDepartures()
	if n.w.chance(n.w.plan.preempt) && !n.w.healing {
		n.stall(n.w.between(0, n.w.plan.lasting))
	}
	if !n.stalled {
		n.replica.Configure(n.view)
	}
}

// drain carries out the actions that the replica requests.
func (n *node) drain() { n.carryOut(n.replica.Drain()) }

func (n *node) carryOut(out partition.Output) {
	w := n.w
	if out.Fatal != nil {
		w.violate(Agreement, "%s: %v", n.name, out.Fatal)
	}
	for i := range out.Writes {
		n.logged(out.Writes[i].Entries)
	}
	n.unsynced = append(n.unsynced, out.Writes...)
	n.sync()
	for _, m := range out.Messages {
		n.send(m)
	}
	for _, to := range out.Ready {
		n.sendAppends(to)
	}
	n.commit(out.Committed)
	for _, m := range out.Notices {
		n.send(m)
	}
	for _, c := range out.Confirmed {
		n.confirmed(c)
	}
	if p := out.InSync; p != nil {
		w.note("propose", n.id, p.Epoch, p.Version, uint64(len(p.InSync)))
		w.toControl(n, func() { w.control.changeInSync(*p) })
		w.ambush(proposing, n)
	}
	if t := out.Transfer; t != nil {
		w.toControl(n, func() { w.control.transfer(*t) })
		w.ambush(relinquishing, w.nodes[nodeOf(t.To)])
	}
	for _, v := range out.Verify {
		n.compare(v)
		w.ambush(verifying, n)
	}
	for _, m := range out.Refused {
		n.refuse(m)
	}
	if m := n.replica.Self(); out.Lost {
		w.count(losses)
		n.reported = m
		w.toControl(n, func() { w.control.rebuildReplica(m) })
	}
	if out.Snapshot != nil {
		n.fetch(*out.Snapshot)
		w.ambush(fetching, n)
	}
	if out.RoleChanged {
		n.roleChanged()
	}
}

func (n *node) roleChanged() {
	w := n.w
	role, epoch := n.replica.Role()
	w.note("role", n.id, uint64(role), epoch, n.replica.Last().LSN)
	switch role {
	case partition.Follower:
		n.roleEnded()
	case partition.Activating, partition.Surveying, partition.Recovering:
		w.ambush(recovering, n)
	case partition.Serving:
		if by := w.serving[epoch]; by != nil && by != n {
			w.violate(OnePrimary, "epoch %d is served by %s and by %s", epoch, by.name, n.name)
		}
		w.serving[epoch] = n
		w.ambush(serving, n)
	case partition.Relinquished:
		if n.replica.Commit() != n.replica.Last().LSN {
			w.count(abdications)
		}
	}
}

func (n *node) send(m partition.Message) {
	to := n.w.nodes[nodeOf(m.To)]
	process := to.process
	n.w.note("send", n.id, uint64(m.Kind)<<8|uint64(m.Status)<<4|uint64(to.id), m.Epoch, m.Prev.LSN<<16+m.Durable<<8+uint64(len(m.Entries)))
	n.w.toNode(n.id, to, func() {
		if process == to.process { // a connection ends with the process
			to.replica.Step(m)
		}
	})
}

// holdBack sometimes stops the entries for a learner, as the rate limit for
// copies does. The rate limit does not apply to in-sync members.
func (n *node) holdBack(to partition.Member) {
	counts := func() bool { return slices.Contains(n.replica.View().InSync, to) }
	if counts() || !n.w.chance(0.02) {
		return
	}
	n.replica.Hold(to, true)
	n.later(n.w.between(0, 200*time.Millisecond), func() {
		if !counts() {
			n.replica.Hold(to, false)
			n.sendAppends(to)
		}
	})
}

// sendAppends sends all entries that are due to a peer.
func (n *node) sendAppends(to partition.Member) {
	n.holdBack(to)
	for {
		m, load, ok := n.replica.NextAppend(to)
		if !ok {
			return
		}
		if !load {
			n.send(m)
			continue
		}
		n.later(n.w.between(0, 3*time.Millisecond), func() {
			if m, ok := n.replica.Loaded(m, n.disk.Read(m.Prev.LSN+1)); ok {
				n.send(m)
			}
		})
		return
	}
}

// sync fsyncs the writes so far. Writes that come later wait for the next
// fsync.
func (n *node) sync() {
	if n.syncing || len(n.unsynced) == 0 {
		return
	}
	n.syncing = true
	group := len(n.unsynced)
	d := n.w.between(100*time.Microsecond, 3*time.Millisecond)
	if !n.w.healing && n.w.chance(n.w.plan.slowDisk) {
		d = n.w.between(0, n.w.plan.lasting/2)
	}
	n.later(d, func() {
		n.syncing = false
		for _, w := range n.unsynced[:group] {
			n.disk.Write(w)
		}
		last := n.unsynced[group-1].Seq
		n.unsynced = slices.Clone(n.unsynced[group:])
		n.replica.Synced(last)
	})
}

// commit handles newly committed entries.
func (n *node) commit(entries []partition.Entry) {
	if len(entries) == 0 {
		return
	}
	n.show(entries)
	n.backlog = append(n.backlog, entries...)
	n.store()
}

// show makes committed entries visible and answers the requests that wait for
// them.
func (n *node) show(entries []partition.Entry) {
	for _, e := range entries {
		if e.LSN != n.committed+1 {
			n.w.violate(Agreement, "%s commits lsn %d after %d", n.name, e.LSN, n.committed)
		}
		n.committed = e.LSN
		c := n.w.commits(n, e)
		n.observe(c.clock)
		n.items.Take(c.effects)
		n.primary.Committed(e.LSN)
		n.dirty.Committed(e.LSN)
		n.answerThrough(e.LSN)
	}
}

// store moves committed entries into the storage after a delay, and sometimes
// trims the log.
func (n *node) store() {
	if n.storing {
		return
	}
	n.storing = true
	n.later(n.w.between(time.Millisecond, 100*time.Millisecond), func() {
		n.storing = false
		n.storeNow()
		n.replica.Applied(n.disk.Storage.At.LSN)
		if at := n.disk.Storage.At.LSN; n.w.chance(0.2) && at > 4 {
			n.disk.Trim(at - 4)
			n.replica.Retained(n.disk.Base.LSN + 1)
		}
	})
}

func (n *node) storeNow() {
	s := &n.disk.Storage
	for _, e := range n.backlog {
		if e.LSN == s.At.LSN+1 {
			s.Items.Take(n.w.ledger[e.LSN-1].effects)
			if s.At = e.Position(); len(e.Data) == 0 {
				n.marks[e.LSN] = s.Items.Digest()
			}
		}
	}
	n.backlog = nil
}

// fetch copies a snapshot of another member's storage.
func (n *node) fetch(from partition.Member) {
	src := n.w.nodes[nodeOf(from)]
	n.later(n.w.between(5*time.Millisecond, 200*time.Millisecond), func() {
		n.storeNow()
		released := n.replica.Self() == partition.Member{}
		if released || !src.up || src.disk.Store != from.Store || src.disk.Storage.At.LSN <= n.disk.Storage.At.LSN || n.w.chance(0.1) {
			n.replica.SnapshotFailed()
			return
		}
		n.w.count(snapshots)
		n.disk.Storage = src.disk.Storage.Clone()
		if !n.w.healing && n.w.chance(n.w.plan.damage) {
			n.w.damage(n.disk.Storage.Items)
		}
		stored := n.disk.Storage.Clone()
		n.marks = map[uint64]uint64{}
		n.items, n.committed = stored.Items, stored.At.LSN
		n.dirty.Replaced(stored.At.LSN)
		n.w.note("snapshot", n.id, n.committed, uint64(src.id), 0)
		n.replica.SnapshotLoaded(stored.At)
	})
}
