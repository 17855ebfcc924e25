package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
)

const (
	// maxPartitions is the upper limit of Options.Partitions.
	maxPartitions = 4
	// keysEach is the number of keys in a partition.
	keysEach = 2
)

// cluster runs transactions over several partitions. Each partition is a world with the real
// replication protocol and its faults.
type cluster struct {
	// world has the timeline and the history, and no nodes.
	*world
	parts   []*world
	trouble trouble
	// keys has all keys. The first byte of a key is the digit of its partition.
	keys *unit
	// busy is the number of clients that have not ended.
	busy int
	// cutUntil has the time until which no message of a transaction reaches a partition.
	cutUntil [maxPartitions]time.Duration
	// nextAmbush is the earliest time of the next ambush.
	nextAmbush time.Duration

	// operations has the operation of each plan that a coordinator has got.
	operations map[*command.Request]*operation
	attempts   []*attempt
	// cleanups are the entries that may only delete values that have expired.
	cleanups map[place]bool
	backups  []backup
	// drafts has the writes of each large request that was evaluated.
	drafts map[*command.Draft][]write
	// snapshots are those that scans have read.
	snapshots []place
}

// trouble selects what happens to the transactions of a run, as [plan] does for a partition.
type trouble struct {
	// calm is set for a run without faults, in which many clients contend for the keys.
	calm bool
	// falseLeases makes each primary believe in its lease, as if its clock had stopped. Reads may
	// then be stale, but writes must stay correct.
	falseLeases bool

	loss, repeat, late float64 // probabilities for each message
	preempt            float64 // probability for each point at which a task can be delayed
	astray             float64 // probability that a sender guesses the primary
	echo               float64 // probability for each call of [sender.echo]
	leaving            float64 // probability that a member of a group gives up early
	// timeout limits a request, and patience one attempt of a step.
	timeout, patience time.Duration
	// longest limits the delays of messages and tasks, and the lives of values.
	longest time.Duration
	// nemesis is the probability that a partition has the faults of its plan, beside ambushes.
	nemesis float64
	// traps are the phases that faults follow, with a probability and a minimum distance.
	traps    []trap
	likely   float64
	distance time.Duration

	// hot, unless 0, restricts the tellers to this many keys, each in another partition.
	hot                           int
	deleting, expiring, reserving float64 // probabilities for each write
	// pipelining is the probability that a teller sends a pipeline.
	pipelining float64
	// large is the probability that a request runs as a large one.
	large   float64
	backups bool
	// anyHome lets any partition coordinate a request without an ID. crowded adds tellers, so that they form groups.
	anyHome, crowded bool
}

// trap is a phase of one kind of step.
type trap struct {
	kind  txn.Kind
	phase phase
}

type phase uint8

const (
	beforeAppend phase = iota
	beforeCommit
	beforeAnswer
)

func newCluster(w *world) *cluster {
	c := &cluster{world: w, keys: &unit{name: "cluster"}, cleanups: map[place]bool{}}
	c.operations = map[*command.Request]*operation{}
	c.drafts = map[*command.Draft][]write{}
	c.trouble = c.drawTrouble()
	c.plan.apart = pick(w, 0, 20*time.Millisecond, 200*time.Millisecond)
	for i := range c.opt.Partitions {
		p := newWorld(c.timeline)
		p.partition = uint32(i)
		p.plan = p.drawPlan()
		p.plan.every *= 2
		p.plan.lasting /= 2
		p.plan.apart = c.plan.apart
		if !c.chance(c.trouble.nemesis) {
			p.plan.loss = 0
			p.plan.late = 0
			p.plan.slowDisk = 0
			p.plan.preempt = 0
		} else {
			c.after(c.between(0, p.plan.every), p.nemesis)
		}
		p.healing = c.trouble.calm
		c.parts = append(c.parts, p)
		for k := range keysEach {
			c.keys.keys = append(c.keys.keys, fmt.Sprintf("%d%c", i, 'a'+k))
		}
	}
	return c
}

func partitionOf(key []byte) uint32 { return uint32(key[0] - '0') }

func (c *cluster) drawTrouble() trouble {
	w := c.world
	t := trouble{
		calm:      c.chance(0.125),
		timeout:   10 * time.Second,
		patience:  10 * time.Second,
		longest:   pick(w, 10*time.Millisecond, 10*time.Millisecond, 200*time.Millisecond, 2*lease),
		hot:       pick(w, 0, 0, 2, 3),
		deleting:  pick(w, 0.1, 0.5),
		expiring:  pick(w, 0, 0.1, 0.6),
		reserving: pick(w, 0, 0, 0.1),
		large:     pick(w, 0, 0, 0, 0.2, 0.8),
		backups:   c.chance(0.4),
		anyHome:   c.chance(0.3),
		crowded:   c.chance(0.3),
	}
	if t.calm {
		return t
	}
	t.falseLeases = c.chance(0.15)
	t.astray = pick(w, 0.1, 1)
	if t.falseLeases {
		t.astray = 1
	}
	t.loss = pick(w, 0, 0, 0.005, 0.03)
	t.repeat = pick(w, 0, 0.05, 0.5)
	t.late = pick(w, 0, 0.01, 0.05)
	t.preempt = pick(w, 0, 0.02, 0.2)
	t.echo = pick(w, 0, 0, 0, 0.3)
	t.leaving = pick(w, 0, 0, 0.2)
	t.pipelining = pick(w, 0, 0, 0.15)
	t.nemesis = pick(w, 0, 0, 0.3, 0.7)
	t.timeout = pick(w, 30*time.Millisecond, 100*time.Millisecond, 200*time.Millisecond, operationTimeout)
	t.patience = pick(w, 20*time.Millisecond, 100*time.Millisecond, attemptTimeout)
	for range 2 {
		kind := pick(w, txn.Decide, txn.Decide, txn.Finish, txn.Lock, txn.Read+txn.Kind(c.rng.IntN(int(txn.Forget))))
		if t.large > 0 && c.chance(0.5) {
			kind = pick(w, txn.Stage, txn.Finish)
		}
		t.traps = append(t.traps, trap{kind, pick(w, beforeAppend, beforeCommit, beforeAnswer)})
	}
	t.likely = pick(w, 0, 0.02, 0.1)
	t.distance = pick(w, 100*time.Millisecond, 2*lease)
	return t
}

// someTime draws a delay that is often as long as a few steps.
func (c *cluster) someTime() time.Duration {
	return c.between(0, pick(c.world, 5*time.Millisecond, 10*time.Millisecond, 20*time.Millisecond, c.trouble.longest))
}

func (c *cluster) run() {
	for _, p := range c.parts {
		p.boot()
		c.tick(p, pick(p, 2*time.Millisecond, 20*time.Millisecond, txn.TickEvery, 3*txn.TickEvery))
	}
	for c.unready() != "" && c.now < lease {
		c.runUntil(c.now + 10*time.Millisecond)
	}
	clients := c.opt.Clients
	load := c.opt.Faults
	if c.trouble.calm {
		clients *= 2
		load /= 4
	}
	if c.trouble.crowded && !c.trouble.calm {
		clients *= 2
		load /= 2
	}
	if c.trouble.falseLeases {
		for at := c.between(0, lease); at < load-lease; at += 3 * lease {
			c.after(at, func() { c.depose(pick(c.world, c.parts...).leader()) })
		}
	}
	for i := range clients {
		c.employ(newTeller(c, i).work)
	}
	if !c.trouble.calm {
		c.employ(newTeller(c, clients).probe)
	}
	if c.trouble.backups {
		c.employ(c.takeBackups)
	}
	c.spawn(nil, c.sweep)
	c.runUntil(c.now + load)

	c.healing = true
	c.cutUntil = [maxPartitions]time.Duration{}
	if !c.trouble.calm {
		c.trouble.timeout = operationTimeout
		c.trouble.patience = time.Second
		for _, p := range c.parts {
			p.heal()
		}
	}
	c.awaitRelease()
	if c.trouble.calm && c.trouble.backups {
		c.backUpAfterRestart()
	}
	c.checkTransactions()
}

// backUpAfterRestart takes a backup from primaries that have made no decision, and find none.
func (c *cluster) backUpAfterRestart() {
	for _, p := range c.parts {
		p.crashFor(p.leader(), 0)
	}
	c.employ(func(t *task) { c.backUp(t, "last") })
	for c.busy > 0 {
		c.runUntil(c.now + 10*time.Millisecond)
	}
}

// employ starts a client that the end of the run waits for.
func (c *cluster) employ(work func(*task)) {
	c.busy++
	c.spawn(nil, func(t *task) {
		work(t)
		c.busy--
	})
}

// unready names a partition that accepts no writes, or returns "".
func (c *cluster) unready() string {
	for i, p := range c.parts {
		if n := p.leader(); !n.up || n == p.away || n.servingEpoch() != p.control.view.Epoch || !n.replica.Writable() ||
			slices.ContainsFunc(p.control.view.InSync, p.isAway) {
			return fmt.Sprintf("partition %d accepts no writes", i)
		}
	}
	return ""
}

// tick ticks the tables of a partition, and schedules the next tick. Any rate must be safe.
func (c *cluster) tick(p *world, every time.Duration) {
	if p.healing {
		every = txn.TickEvery
	}
	for _, n := range p.nodes {
		if n.up && n.servingEpoch() != 0 && c.now >= n.paused {
			n.later(0, func() { c.tickTable(n) })
		}
	}
	c.after(every, func() { c.tick(p, every) })
}

// ambush sometimes injects a fault when a step has reached a phase. It strikes the node of the
// step, or the primary of any partition.
func (t *task) ambush(s *txn.Step, now phase) {
	c := t.c
	if s == nil || c.healing || c.now < c.nextAmbush || !slices.Contains(c.trouble.traps, trap{s.Kind, now}) {
		return
	}
	likely := c.trouble.likely
	if t.group != nil && len(t.group.Submissions) > 1 { // few groups get that far
		likely *= 10
	}
	if !c.chance(likely) {
		return
	}
	c.count(ambushes)
	c.nextAmbush = c.now + c.trouble.distance
	n := t.node
	if c.chance(0.3) {
		n = pick(c.world, c.parts...).leader()
	}
	c.after(0, func() { c.hit(n) })
	t.delay(time.Microsecond)
}

// depose cuts a node off from its partition and the control plane, but not from steps. It may get the
// first of them only when it has a successor.
func (c *cluster) depose(n *node) {
	for _, other := range n.w.ends() {
		n.w.cutPair(n.id, other, 3*lease)
	}
	if c.chance(0.7) {
		c.cutUntil[n.w.partition] = c.now + leaseWait + 2*watch
	}
}

// hit injects a fault that is likely to harm a step on a node.
func (c *cluster) hit(n *node) {
	p := n.w
	d := c.between(0, pick(n.w, 20*time.Millisecond, lease))
	switch c.rng.IntN(8) {
	case 0, 1:
		p.crashFor(n, d)
	case 2:
		n.pause(d + pick(p, 0, leaseWait))
	case 3:
		p.separate(n, d)
	case 4:
		c.depose(n)
	case 5:
		p.handOver()
	case 6:
		c.cutUntil[p.partition] = c.now + d
	default:
		p.strike(n)
	}
}
