package controlsim

import (
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/handover"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/joining"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/lease"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// simNode is one node: a clock, a disk that survives a crash, and a process
// that may be down or paused.
type simNode struct {
	w    *simWorld
	id   int
	name string
	// The clock shows base when true time is 0. It runs at rate.
	base time.Duration
	rate float64

	// The disk. The data directory determines the Raft ID.
	raftID      string
	incarnation uint64
	store       string
	data        []simSet
	disks       int
	snapshot    int
	known       []string // processes, as identity.Processes
	// suspect has the IDs of the partitions whose data was lost since the last session.
	suspect []string
	// backup is an earlier state of the disk.
	backup simBackup

	// The process. Its number distinguishes it from earlier and later
	// processes.
	process  int
	up       bool
	paused   time.Duration // until
	stopping bool
	hasDB    bool
	lag      time.Duration // the node applies no entries until then
	ruling   *simTerm
	term     uint64
	leader   *simNode // the last leader that the node was told
	applied  int
	m        *topology.Map

	localSession lease.LocalSession
	lease        lease.Lease
	// session is the last incarnation that was used, as other goroutines of the
	// process see it.
	session uint64
	// abandon cancels the last renewal or registration that was sent to another
	// node.
	abandon  func()
	ended    handover.EndedEpochs
	handing  bool
	fired    map[int]topology.Member
	proposed map[int]uint64
	control  *simControl
}

func newSimNode(w *simWorld, id int) *simNode {
	n := &simNode{w: w, id: id, name: fmt.Sprintf("n%d", id+1), base: w.between(0, time.Hour)}
	const worst = lease.ClockRateErrorPercent / 100.0
	switch w.rng.IntN(4) {
	case 0:
		n.rate = 1 + worst
	case 1:
		n.rate = 1 - worst
	default:
		n.rate = 1 + worst*(2*w.rng.Float64()-1)
	}
	n.format()
	return n
}

// format gives the node an empty disk.
func (n *simNode) format() {
	n.disks++
	n.raftID = state.ServerID(n.name, fmt.Sprintf("d%d", n.disks))
	n.incarnation, n.applied, n.snapshot, n.known = 0, 0, 0, nil
	n.newStore()
}

// newStore gives the node an empty application store.
func (n *simNode) newStore() {
	n.w.serial++
	n.store = fmt.Sprintf("%s-%d", n.name, n.w.serial)
	if n.w.opt.volatile {
		n.store = state.VolatilePrefix + n.store
	}
	n.data = make([]simSet, n.w.opt.partitions)
}

// simBackup is the state of a disk at some time.
type simBackup struct {
	store       string
	incarnation uint64
	known       []string // processes, as identity.Processes
	data        []simSet
}

// backUp copies the disk.
func (n *simNode) backUp() {
	n.backup = simBackup{n.store, n.incarnation, n.known, slices.Clone(n.data)}
	for i, set := range n.data {
		n.backup.data[i] = slices.Clone(set)
	}
}

// restore replaces the disk with the last backup. It does so only if the map
// can detect it: the process of the session must have started after the backup.
func (n *simNode) restore(d time.Duration) {
	known := n.w.raft.state.Node(n.name)
	if !n.up || n.backup.store != n.store || known == nil || known.RaftID != n.raftID || slices.Contains(n.backup.known, known.Process) {
		return
	}
	n.w.say("%s has its disk restored to session %d", n.name, n.backup.incarnation)
	n.w.result.rollbacks++
	n.crash()
	n.incarnation, n.known, n.data = n.backup.incarnation, n.backup.known, n.backup.data
	n.backup = simBackup{}
	n.w.startAfter(n, d)
}

// processID returns the ID of the current process.
func (n *simNode) processID() string { return fmt.Sprint(n.process) }

// clock returns the time on the node's clock. The clock also runs while the
// process is paused.
func (n *simNode) clock() time.Duration {
	return n.base + time.Duration(float64(n.w.now)*n.rate)
}

// runs reports whether the node has a process that is not paused.
func (n *simNode) runs() bool { return n.up && n.w.now >= n.paused }

// later calls do after d of true time, if this process is still alive.
func (n *simNode) later(d time.Duration, do func()) {
	process := n.process
	n.w.after(d, func() { n.run(process, do) })
}

// sleep is like later, but measures d on the node's clock.
func (n *simNode) sleep(d time.Duration, do func()) {
	n.later(time.Duration(float64(d)/n.rate)+n.w.between(0, 200*time.Microsecond), do)
}

// step schedules the next step of the process. It usually runs at once, but a
// process may be interrupted for a long time between any two steps.
func (n *simNode) step(do func()) { n.interrupted(0.003, do) }

// decided is a step between a decision and its effect. An interruption does the
// most harm there, so it is more likely.
func (n *simNode) decided(do func()) { n.interrupted(0.05, do) }

func (n *simNode) interrupted(often float64, do func()) {
	d := n.w.between(0, 20*time.Microsecond)
	switch {
	case n.w.healing:
	case n.w.chance(0.01):
		d = n.w.between(0, 30*time.Millisecond)
	case n.w.chance(often):
		d = n.w.between(0, simLongestDelay)
		n.w.usurp(n, d)
	}
	n.later(d, do)
}

// receive calls do in the current process, if there is one.
func (n *simNode) receive(do func()) {
	if n.up {
		n.run(n.process, do)
	}
}

// run calls do if the process is still alive. If the process is paused, do runs
// after the pause. Delayed calls run in any order.
func (n *simNode) run(process int, do func()) {
	switch {
	case !n.up || n.process != process:
	case n.w.now < n.paused:
		n.w.after(n.paused-n.w.now+n.w.between(0, time.Millisecond), func() { n.run(process, do) })
	default:
		do()
	}
}

// start starts a process on the disk.
func (n *simNode) start() {
	if n.up {
		return
	}
	w := n.w
	w.say("%s starts", n.name)
	n.chooseProgram()
	n.process++
	n.up, n.paused, n.stopping, n.lag = true, 0, false, 0
	n.ruling, n.term, n.leader, n.control = nil, 0, nil, nil
	n.lease, n.session, n.abandon, n.ended, n.handing = lease.Lease{}, 0, nil, nil, false
	n.fired, n.proposed = make(map[int]topology.Member), make(map[int]uint64)
	if w.opt.volatile {
		n.newStore()
	}
	n.applied, n.m = 0, nil
	if w.chance(0.5) {
		n.applied = w.rng.IntN(n.snapshot + 1)
	}
	n.snapshot = n.applied
	if n.applied > 0 {
		n.m = w.raft.log[n.applied-1].m
	}
	n.localSession = lease.NewLocalSession(n.name, n.incarnation)
	n.join()
	n.awaitMap()
	if w.opt.managed {
		n.replicate()
	}
}

// crash ends the process.
func (n *simNode) crash() {
	if !n.up {
		return
	}
	n.w.say("%s crashes", n.name)
	n.w.result.crashes++
	n.processHasEnded()
	if n.ruling != nil {
		n.ruling.over = true
		n.ruling = nil
	}
	n.up = false
	n.process++
	n.snapshot = n.applied
}

// stopFor ends the session, then the process, and starts another process after
// d.
func (n *simNode) stopFor(d time.Duration) {
	if n.stopping || !n.up {
		return
	}
	n.w.say("%s stops", n.name)
	n.w.result.goodbyes++
	n.stopping = true
	n.lease = lease.Lease{}
	said := false
	end := func() {
		if !said {
			said = true
			n.w.crashFor(n, d)
		}
	}
	ref := state.Session{Node: n.name, Incarnation: n.session}
	if n.m == nil || !ref.OpenIn(n.m) {
		end()
		return
	}
	n.sleep(lease.EndSessionTimeout, end)
	n.step(func() {
		n.propose(state.EndSession{Sessions: []state.Session{ref}, DropCopies: !n.w.opt.managed}, func(state.Result, error) { end() })
	})
}

// join asks to join the Raft cluster until the node is a member.
func (n *simNode) join() {
	n.sleep(200*time.Millisecond, n.join)
	if n.w.raft.lets(n, raft.Nonvoter) {
		return
	}
	peer := n.w.nodes[n.w.rng.IntN(len(n.w.nodes))]
	if n.leader != nil {
		peer, n.leader = n.leader, nil
	}
	simCall(n, peer, joining.JoinTimeout, func(reply func(simAdmission)) { peer.admit(n, reply) }, func(a simAdmission, _ error) {
		if n.leader = a.leader; a.refused {
			n.leave()
		}
	})
}

// leave ends a process that the cluster has permanently refused. The node
// starts again with an empty disk.
func (n *simNode) leave() {
	n.w.say("%s is turned away", n.name)
	n.crash()
	n.format()
	n.w.startAfter(n, n.w.outage())
}

// follow handles a message from a leader. In Raft, the first message of a later
// term makes an earlier leader step down. While there are faults, the
// simulation may keep it as leader, as if the message were delayed; see depose.
func (n *simNode) follow(t *simTerm, known int) {
	if t.number < n.term {
		return
	}
	if n.w.healing && n.ruling != nil && n.ruling.number < t.number {
		n.w.raft.stepDown(n.ruling)
	}
	was := n.leader
	n.term, n.leader = t.number, t.leader
	if n.leader != was && n.abandon != nil {
		n.abandon()
	}
	if n.w.now < n.lag {
		return
	}
	if n.w.chance(0.2) && known > n.applied {
		known = n.applied + n.w.rng.IntN(known-n.applied+1)
	}
	n.advance(known)
}

// advance applies the log up to index, either entry by entry or at once from a
// snapshot.
func (n *simNode) advance(index int) {
	if index > n.applied+1 && n.w.chance(0.05) {
		n.applied = index - 1
	}
	for n.applied < index {
		n.applied++
		prev, next := n.m, n.w.raft.log[n.applied-1].m
		if next == prev {
			continue
		}
		if prev != nil && next.Version <= prev.Version {
			n.w.violate("%s goes from version %d of the map to %d", n.name, prev.Version, next.Version)
		}
		n.m = next
		n.published()
	}
}

// published reacts to a new map.
func (n *simNode) published() {
	if n.control != nil {
		n.control.review()
		n.control.expireDepartures()
	}
	if n.stopping {
		return
	}
	n.confirmDepartures()
	if !n.w.opt.managed {
		n.copyLearners()
		if !n.handing {
			n.handing = true
			n.step(n.handOver)
		}
	}
}
