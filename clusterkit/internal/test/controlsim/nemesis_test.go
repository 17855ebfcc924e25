package controlsim

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
)

// nemesis causes a random fault, and schedules the next one.
func (w *simWorld) nemesis() {
	if w.healing {
		return
	}
	w.after(w.between(0, 800*time.Millisecond), w.nemesis)
	n := w.victim()
	if w.opt.db && w.chance(0.05) {
		w.loseDatabase(n)
	}
	faults := 16
	if w.opt.rollbacks {
		faults = 20
	}
	switch w.rng.IntN(faults) {
	case 0, 1:
		w.crashFor(n, w.outage())
	case 2:
		for _, n := range w.nodes {
			w.crashFor(n, w.outage())
		}
	case 3:
		first := w.rng.IntN(len(w.nodes))
		for i := range 1 + w.rng.IntN(len(w.nodes)) {
			w.crashFor(w.nodes[(first+i)%len(w.nodes)], w.outage())
		}
	case 4, 5:
		w.result.pauses++
		n.paused = max(n.paused, w.now+w.outage())
		w.say("%s stands still until %v", n.name, n.paused)
		if w.opt.broken == breakDeath {
			n.processHasEnded()
		}
	case 6:
		w.cut(n, w.nodes[w.rng.IntN(len(w.nodes))])
	case 7:
		for _, other := range w.nodes {
			if w.chance(0.9) {
				w.cut(n, other)
			}
			if w.chance(0.9) {
				w.cut(other, n)
			}
		}
	case 8:
		w.wipe(n)
	case 16:
		n.backUp()
	case 17: // a restore needs a restart after the backup, which chance rarely provides
		n.backUp()
		w.crashFor(n, 100*time.Millisecond)
		w.after(w.between(time.Second, 3*time.Second), func() {
			if !w.healing {
				n.restore(w.outage())
			}
		})
	case 18, 19:
		n.restore(w.outage())
	case 9:
		d := w.outage()
		n.receive(func() { n.stopFor(d) })
	case 10:
		w.raft.elect(w.nodes[w.rng.IntN(len(w.nodes))])
	case 11:
		n.lag = w.now + w.outage()
	case 12:
		w.raft.slow = w.now + w.outage()
	case 13:
		if t := w.raft.newest(); t != nil {
			t.leader.receive(func() { w.raft.stepDown(t) })
		}
	default:
		w.operate(n)
	}
}

// operate sends a random operator command.
func (w *simWorld) operate(n *simNode) {
	w.result.orders++
	meant := n.raftID
	if w.chance(0.5) {
		meant = "" // any node that has this name then
	}
	orders := []state.Command{
		state.Drain{Node: n.name, RaftID: meant, Drain: w.chance(0.6)},
		state.SetWeight{Node: n.name, Weight: 1 + w.rng.IntN(3)},
		state.SetReplicationFactor{ReplicationFactor: 2 + w.rng.IntN(2)},
		state.Pause{Paused: w.chance(0.5)},
		state.CancelMoves{},
	}
	if w.opt.grows {
		w.order(state.SetMinInSync{MinInSync: 1 + w.rng.IntN(3)})
		orders = append(orders, state.SetReplicationFactor{ReplicationFactor: 1 + w.rng.IntN(4)}, state.RaiseEpochs{Min: uint64(10 * w.result.orders)})
	}
	if w.opt.removals {
		remove := state.Remove{Node: n.name, RaftID: meant}
		orders = append(orders, remove, remove)
		if w.chance(0.3) { // the node is decommissioned
			w.order(state.Drain{Node: n.name, RaftID: meant, Drain: true})
			w.after(w.outage(), func() { w.order(remove) })
			return
		}
	}
	w.order(orders[w.rng.IntN(len(orders))])
}

// order sends an operator's command to a random node.
func (w *simWorld) order(c state.Command) {
	by := w.nodes[w.rng.IntN(len(w.nodes))]
	by.receive(func() {
		w.say("%s is told: %T %+v", by.name, c, c)
		by.propose(c, func(state.Result, error) {})
	})
}

// resume resumes moves.
func (w *simWorld) resume() {
	if w.raft.state.Paused {
		w.order(state.Pause{})
	}
	w.after(time.Second, w.resume)
}

// usurp elects other leaders while the current one is interrupted. The
// interrupted node may be the leader again when it continues.
func (w *simWorld) usurp(n *simNode, d time.Duration) {
	t := n.ruling
	if t == nil {
		return
	}
	other := w.nodes[w.rng.IntN(len(w.nodes))]
	w.after(w.between(0, d/4), func() {
		n.receive(func() { w.raft.stepDown(t) })
		w.raft.elect(other)
	})
	w.after(w.between(d*3/4, d), func() { w.raft.elect(n) })
}

// victim returns a random node. It prefers nodes whose failure has the most
// effect.
func (w *simWorld) victim() *simNode {
	switch x := w.rng.Float64(); {
	case x < 0.3 && w.raft.newest() != nil:
		return w.raft.newest().leader
	case x < 0.6:
		if n := w.named(w.raft.state.Partitions[w.rng.IntN(len(w.writes))].Primary); n != nil {
			return n
		}
	}
	return w.nodes[w.rng.IntN(len(w.nodes))]
}

// outage returns a random duration for a fault. It is often close to the
// duration of a lease.
func (w *simWorld) outage() time.Duration {
	if w.chance(0.3) {
		return w.between(0, 200*time.Millisecond)
	}
	return w.between(0, 3*time.Second)
}

func (w *simWorld) crashFor(n *simNode, d time.Duration) {
	if n.up {
		n.crash()
		w.startAfter(n, d)
	}
}

// startAfter starts the node after d, unless it has started in the meantime.
func (w *simWorld) startAfter(n *simNode, d time.Duration) {
	w.after(d, func() {
		if !n.up {
			n.start()
		}
	})
}

func (w *simWorld) cut(from, to *simNode) {
	w.result.cuts++
	w.cuts[[2]int{from.id, to.id}] = w.now + w.outage()
}

// wipe erases a disk if Raft keeps a majority without it. The node counts as a
// voter even if it is none, because it may be about to become one.
func (w *simWorld) wipe(n *simNode) {
	intact, voters := 0, 1
	for _, s := range w.raft.servers {
		if s.Suffrage == raft.Voter && string(s.ID) != n.raftID {
			voters++
			if slices.ContainsFunc(w.nodes, func(other *simNode) bool { return other.raftID == string(s.ID) }) {
				intact++
			}
		}
	}
	if !n.up || w.opt.removals || 2*intact <= voters {
		return
	}
	w.say("%s loses its disk", n.name)
	w.result.wipes++
	n.crash()
	n.format()
	w.startAfter(n, w.outage())
}
