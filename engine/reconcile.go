package engine

import (
	"context"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/engine/partition"
)

const (
	// tickEvery is the interval of the replicas' clock ticks.
	tickEvery = 100 * time.Millisecond
	// balanceEvery is how often a primary checks whether the map prefers
	// another node as primary. It also checks after each new map.
	balanceEvery = 250 * time.Millisecond
	// followRest is how long a node rests after it has followed a map, as a multiple of
	// the time that this took. When many partitions change one after the other, it then
	// skips most of the maps in between.
	followRest = 3
	// handOverTimeout is how long a hand-over may take to drain. After that
	// the old primary continues to serve.
	handOverTimeout = 2 * time.Second
)

// reconcile applies each new map to the replicas until the context ends. It
// also drives their clocks.
func (n *Node) reconcile(ctx context.Context) {
	maps := n.cluster.Watch(ctx)
	ticker := time.NewTicker(tickEvery)
	defer ticker.Stop()
	balanced := time.Now()
	for {
		select {
		case <-ctx.Done():
			return
		case m, ok := <-maps:
			if !ok {
				return
			}
			began := time.Now()
			n.follow(m)
			n.metrics.peerLatency.forgetRemoved(m)
			n.tick()   // primaries then remove dead members at once
			n.repair() // before the new primary hands a partition back to its damaged copy
			n.balance()
			select {
			case <-ctx.Done():
				return
			case <-time.After(followRest * time.Since(began)):
			}
		case <-n.dropped:
			if m := n.cluster.Map(); m != nil {
				n.follow(m)
			}
		case <-ticker.C:
			n.tick()
			if time.Since(balanced) >= balanceEvery {
				balanced = time.Now()
				n.balance()
				n.copies.DiscardOutdated()
				n.repair()
			}
		}
	}
}

// tick advances the clocks of the replicas that need it. It sends their heartbeats together.
// Frequent heartbeats, each in its own frame, would cost half a core for 1,024 idle partitions.
func (n *Node) tick() {
	now, leased := time.Since(n.started), n.cluster.HoldsLease()
	n.contact.observe(leased)
	var o Outbox
	for _, r := range n.allReplicas() {
		r.tick(&o, now, leased)
	}
	n.Flush(&o)
}

// follow applies a map to the replicas. It creates replicas that are new on
// this node and releases those that are no longer assigned to it.
func (n *Node) follow(m *clusterkit.Map) {
	n.inflight.Follow(m)
	n.copies.Follow(m)
	n.repairs.Follow(m)
	if !n.present(m) {
		return
	}
	n.commitLog.log.SetReplicated(IsReplicated(m, n.self.Node, n.self.Store)) // before a replica commits alone
	n.peers.follow(m)
	n.timekeeper.Follow(m)
	n.followTerm(m)
	for i := range m.Partitions {
		if err := n.followPartition(m, &m.Partitions[i]); err != nil {
			n.Fail(err)
			return
		}
	}
	n.finishRejoin()
	n.changed.Notify()
}

func (n *Node) followPartition(m *clusterkit.Map, p *clusterkit.Partition) error {
	id := uint32(p.Index)
	if n.isDropping(id) {
		return nil // the node follows the map again afterwards
	}
	self, assigned := m.CurrentMember(p, n.self.Node)
	assigned = assigned && self.Store == n.self.Store
	view := viewOf(m, p)
	view.StoppedCleanly = n.shutdown.covers(id, n.session)
	n.discardLost(p, self, assigned)
	r := n.Replica(id)
	if r != nil && n.suspendIfDiverged(r, p) {
		return nil
	}
	if assigned && n.unusable(r, p, self) {
		assigned = false
		view.Members = slices.DeleteFunc(view.Members, func(c partition.Member) bool { return c == partition.Member(self) })
	}
	if r == nil && assigned {
		var err error
		if r, err = n.newReplica(id, n.releasedBefore(id)); err != nil {
			return err
		}
	}
	if r == nil {
		return nil
	}
	r.do(func(sm *partition.Replica) { sm.Configure(view) })
	if assigned {
		if r.incarnation != self.Incarnation && r.incarnation != unknownIncarnation {
			r.lost.Store(false)
		}
		r.incarnation = self.Incarnation
		n.repairs.CancelDeletion(id)
		n.probes.deliver(r)
	} else if n.repairs.MayDelete(id) {
		n.release(r)
	}
	return nil
}

// present reports whether the map is current, which means that it contains a
// session of this process. When a node starts, Raft replays old maps. They may
// lack partitions that were assigned to this node later, and following them
// would delete those data.
func (n *Node) present(m *clusterkit.Map) bool {
	node := m.Node(n.self.Node)
	if node == nil || node.Store != n.self.Store {
		return false
	}
	self := n.cluster.Self()
	if n.session == 0 && node.Alive && node.Incarnation == self.Incarnation && node.Process == self.Process {
		n.session = node.Incarnation
		n.beginRejoin(node)
	}
	return n.session != 0 && node.Incarnation >= n.session
}

// balance hands over partitions for which the map prefers another primary, as far as
// degraded nodes allow.
func (n *Node) balance() {
	m := n.cluster.Map()
	if m == nil {
		return
	}
	set := n.degraded.Set()
	n.markSpared(m, set)
	if m.Paused || !n.cluster.HoldsLease() {
		return
	}
	for i := range m.Partitions {
		p := &m.Partitions[i]
		planned := set.PlannedPrimary(m, p)
		if p.Primary != n.self.Node || planned == n.self.Node {
			continue
		}
		if to, ok := m.CurrentMember(p, planned); ok && staysPresent(m, to) && n.repairs.MayLead(uint32(i), to.Node) {
			n.handOverWhenReady(uint32(i), partition.Member(to))
		}
	}
}

func (n *Node) handOverPartition(part uint32, to partition.Member) {
	if r := n.Replica(part); r != nil && r.serving.Load() != 0 {
		r.do(func(sm *partition.Replica) { sm.HandOver(to, handOverTimeout) })
	}
}
