package controlsim

import (
	"slices"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

const (
	// simLongestDelay is the longest time that a message or a step may be
	// delayed.
	simLongestDelay = 3 * time.Second
	// simLivenessBound is how long a cluster may take after all faults have
	// ended, until every partition is served and no work is left.
	simLivenessBound = 20 * time.Second
)

// check checks all nodes at this instant of true time. If IsPrimary returns
// true on a node, that node must be the primary in the committed map, by the
// same election. It must also have every acknowledged write.
func (w *simWorld) check() {
	for _, n := range w.nodes {
		if !n.mayAct() {
			continue
		}
		w.checkReader(n)
		for i := range n.m.Partitions {
			if n.leads(i) {
				w.checkPrimary(n, i)
			}
		}
	}
}

// checkPrimary checks a node that considers itself the primary. The committed
// map has only one primary, so no second node can pass.
func (w *simWorld) checkPrimary(n *simNode, i int) {
	p, committed, writes := &n.m.Partitions[i], &w.raft.state.Partitions[i], &w.writes[i]
	if committed.Primary != n.name || p.Epoch < writes.elected {
		w.violate("%s is the primary of %s in epoch %d, but that is %s, in epoch %d", n.name, p.ID, p.Epoch, committed.Primary, committed.Epoch)
	}
	if writes.checked < p.Epoch {
		writes.checked = p.Epoch
		if id, lost := n.data[i].missing(writes.acked); lost {
			w.violate("%s is the primary of %s in epoch %d, and has not got write %d that was acknowledged", n.name, p.ID, p.Epoch, id)
		}
	}
}

// committed checks a change of the map against the guarantees of the state
// machine.
func (w *simWorld) committed(prev, next *topology.Map, c state.Command) {
	if next.Version != prev.Version+1 {
		w.violate("%T: version %d of the map follows %d", c, next.Version, prev.Version)
	}
	for i := range next.Partitions {
		was, is := &prev.Partitions[i], &next.Partitions[i]
		if is.Epoch < was.Epoch || is.Version < was.Version {
			w.violate("%T: %s goes from epoch %d version %d to %d and %d", c, is.ID, was.Epoch, was.Version, is.Epoch, is.Version)
		}
		if is.Version != was.Version {
			w.say("%s epoch %d version %d primary %s in sync %s, members %s: %s", is.ID, is.Epoch, is.Version, is.Primary, simMembers(is.InSync), simMembers(is.Members), is.Reason)
		}
		if !w.opt.managed && w.opt.broken == "" {
			w.complete(is, next)
		}
		if _, raised := c.(state.RaiseEpochs); raised && is.Primary == was.Primary {
			continue
		}
		if is.Epoch != was.Epoch {
			w.writes[i].elected = is.Epoch
		}
		if is.Began != was.Began {
			w.beginsEmpty(was, is)
		} else if is.Epoch != was.Epoch && is.Primary != "" {
			w.elected(was, is, next, c)
		}
	}
	w.orderedFor(prev, next, c)
	w.keepsMinInSync(prev, next, c)
	switch c := c.(type) {
	case state.EndSession:
		w.result.endings++
		w.mix(uint64(len(c.Sessions)))
	case state.Register:
		w.mix(c.Node.Incarnation)
	}
}

// keepsMinInSync checks that only an operator lowers MinInSync, and that neither its rise nor
// a primary leaves a partition with too few copies.
func (w *simWorld) keepsMinInSync(prev, next *topology.Map, c state.Command) {
	was, is := prev.Config.MinInSync, next.Config.MinInSync
	if _, ordered := c.(state.SetMinInSync); is < was && !ordered || state.CheckConfig(next.Config) != nil {
		w.violate("%T: the configuration goes from %+v to %+v", c, prev.Config, next.Config)
	}
	if is > was {
		w.result.rises++
	} else if is < was {
		w.result.falls++
	}
	_, byPrimary := c.(state.ChangeInSync)
	for i, p := range next.Partitions {
		shrinks := byPrimary && len(p.InSync) < len(prev.Partitions[i].InSync)
		if len(p.InSync) < is && (is > was || shrinks) {
			w.violate("%T: %s is left with %s, and needs %d in sync", c, p.ID, simMembers(p.InSync), is)
		}
	}
}

// orderedFor checks that a node is drained only by a command for this very
// node.
func (w *simWorld) orderedFor(prev, next *topology.Map, c state.Command) {
	order, _ := c.(state.Drain)
	for _, is := range next.Nodes {
		was := prev.Node(is.ID)
		before := was != nil && was.Draining
		if is.Draining && !before && (order.Node != is.ID || order.RaftID != "" && order.RaftID != is.RaftID) {
			w.violate("%T: %s is drained, which nobody has ordered", c, is.RaftID)
		}
	}
}

// complete checks the in-sync copies where copies are dropped. None of them may
// miss a write of the primary.
func (w *simWorld) complete(p *topology.Partition, m *topology.Map) {
	if n := m.Node(p.Primary); n == nil || !n.Alive {
		return
	}
	for _, c := range p.InSync {
		if !m.Present(c) {
			w.violate("%s has primary %s, and counts %s as in sync, which is away", p.ID, p.Primary, c.Node)
		}
	}
}

// elected checks that a new primary is present. It must have been in sync or
// eligible before, or have become so with this entry.
func (w *simWorld) elected(was, is *topology.Partition, m *topology.Map, c state.Command) {
	w.result.epochs++
	added := false
	switch c.(type) {
	case state.Acknowledge, state.ChangeInSync:
		added = true
	}
	copied, ok := m.CurrentMember(is, is.Primary)
	if state.IsEligible(was, copied) {
		w.result.eligibleElections++
		added = true
	}
	if !ok || !m.Present(copied) || !is.IsInSync(copied) || !was.IsInSync(copied) && !added {
		w.violate("%T: %s is elected for %s in epoch %d, in sync were %s", c, is.Primary, is.ID, is.Epoch, simMembers(was.InSync))
	}
}

// beginsEmpty checks that a partition starts empty only when all its data are lost.
func (w *simWorld) beginsEmpty(was, is *topology.Partition) {
	for _, c := range was.InSync {
		if n := w.named(c.Node); n.up && n.store == c.Store {
			w.violate("%s begins empty, but %s runs with all its data", is.ID, n.name)
		}
	}
	w.writes[is.Index].acked = nil
}

// heal ends all faults: all nodes run and can reach each other.
func (w *simWorld) heal() {
	w.say("healed")
	w.healing = true
	clear(w.cuts)
	w.raft.slow = 0
	for _, n := range w.nodes {
		n.paused, n.lag = min(n.paused, w.now), 0
		if !n.up {
			n.start()
		}
	}
	w.resume()
}

// settled reports whether every partition is served and no work is left.
func (w *simWorld) settled() bool { return w.unsettled() == "" }

func (w *simWorld) checkSettled() {
	if reason := w.unsettled(); reason != "" {
		w.violate("healed, but %s", reason)
	}
	for i := range w.raft.state.Partitions {
		if p := &w.raft.state.Partitions[i]; !slices.ContainsFunc(p.InSync, w.raft.state.Present) {
			w.result.lost++
		}
	}
}

func (w *simWorld) unsettled() string {
	m := w.raft.state
	for _, n := range w.nodes {
		if ref := (state.Session{Node: n.name, Incarnation: n.session}); !ref.OpenIn(m) || m.Node(n.name).Store != n.store {
			return n.name + " has no session"
		}
	}
	if m.Paused {
		return "moves are paused"
	}
	for i := range m.Partitions {
		p := &m.Partitions[i]
		if state.IsAssigned(p) && !slices.ContainsFunc(p.InSync, m.Present) {
			continue // all disks with its data are lost
		}
		primary := w.named(p.Primary)
		switch {
		case primary == nil || !primary.isPrimary(i):
			return p.ID + " has no primary that holds its lease"
		case len(p.Departures) > 0:
			return p.ID + " has a departure left"
		case !topology.Settled(m, p):
			return strings.Join([]string{p.ID, "does not rest: primary", p.Primary, "in sync", simMembers(p.InSync), "members", simMembers(p.Members), "wanted"}, " ") + " " + strings.Join(p.Desired, " ")
		}
	}
	if steps := state.NextMoves(m, state.Attendance{}); len(steps) > 0 {
		return m.Partitions[steps[0].Partition].ID + " has a move left"
	}
	return ""
}
