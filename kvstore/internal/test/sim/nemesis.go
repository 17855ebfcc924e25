package sim

import (
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
)

// plan selects the faults of a run and how often they occur. Each run leaves
// some faults out and has more of the others. If all faults always occurred
// together, they would hide bugs that need only one of them.
type plan struct {
	faults  []fault
	weights []int         // of the faults
	every   time.Duration // maximum time between two faults
	lasting time.Duration // maximum duration of a fault

	// likely has the probability that faults follow each moment. Such faults come
	// in addition to those at random times.
	likely [numMoments]float64

	loss, repeat, late float64 // probabilities for each message
	slowDisk           float64 // probability for each fsync
	preempt            float64 // probability that a goroutine is delayed
	damage             float64 // probability that a copy is damaged in transit
	apart              time.Duration
}

// moment is a phase of the protocol in which a fault is likely to expose a bug.
type moment uint8

const (
	electing moment = iota
	recovering
	serving
	proposing
	changing
	fetching
	relinquishing
	verifying
	expiring
	numMoments
)

func (w *world) drawPlan() plan {
	p := plan{
		every:    pick(w, 200*time.Millisecond, 500*time.Millisecond, time.Second, 2*time.Second),
		lasting:  pick(w, 200*time.Millisecond, 800*time.Millisecond, 2*time.Second),
		loss:     pick(w, 0, 0.01, 0.05),
		repeat:   pick(w, 0, 0.01, 0.05),
		late:     pick(w, 0, 0.01, 0.05),
		slowDisk: pick(w, 0, 0.02, 0.1),
		preempt:  pick(w, 0, 0.01, 0.05),
		damage:   pick(w, 0, 0.1, 0.5),
		apart:    pick(w, 0, 20*time.Millisecond, 200*time.Millisecond, time.Second),
	}
	for m := range p.likely {
		p.likely[m] = pick(w, 0, 0, 0, 0.1, 0.5)
	}
	p.faults = faults()
	for range p.faults {
		p.weights = append(p.weights, max(0, w.rng.IntN(5)-1))
	}
	return p
}

// fault injects a fault that lasts for d. It affects n, or something related to
// n.
type fault func(w *world, n *node, d time.Duration)

func faults() []fault {
	return []fault{
		(*world).crashFor,
		(*world).crashFor,
		(*world).relay,
		func(w *world, _ *node, d time.Duration) { // power cut
			for _, n := range w.nodes {
				w.crashFor(n, w.between(0, d))
			}
		},
		func(w *world, n *node, d time.Duration) { n.pause(d) },
		func(w *world, n *node, d time.Duration) { w.cut(n.id, w.someEnd(), d) },
		func(w *world, n *node, d time.Duration) { w.cut(w.someEnd(), n.id, d) },
		func(w *world, n *node, d time.Duration) { // isolated
			for _, other := range w.ends() {
				w.cut(n.id, other, d)
				w.cut(other, n.id, d)
			}
		},
		func(w *world, n *node, d time.Duration) { // cut off from the control plane
			w.cut(n.id, controlPlane, d)
			w.cut(controlPlane, n.id, d)
			w.cutPair(n.id, w.someEnd(), d)
		},
		(*world).separate,
		(*world).tangle,
		(*world).split,
		(*world).wipe,
		(*world).forget,
		(*world).rollBack,
		func(w *world, _ *node, _ time.Duration) { w.handOver() },
		func(w *world, _ *node, d time.Duration) { w.strand(d) },
		func(_ *world, n *node, d time.Duration) { n.stall(d) },
		func(_ *world, n *node, d time.Duration) { n.fill(d) },
		(*world).callSlow,
	}
}

// nemesis injects a fault and schedules the next one.
func (w *world) nemesis() {
	if w.healing {
		return
	}
	w.strike(w.someNode())
	w.after(w.between(0, w.plan.every), w.nemesis)
}

// ambush sometimes injects faults shortly after a moment. The plan has the
// probability for each moment.
func (w *world) ambush(m moment, n *node) {
	if w.healing || !w.chance(w.plan.likely[m]) {
		return
	}
	w.after(w.between(0, pick(w, 3*time.Millisecond, 50*time.Millisecond, lease)), func() {
		if w.healing {
			return
		}
		for range pick(w, 1, 1, 2, 3) {
			if w.chance(0.4) {
				n = w.someNode()
			}
			w.strike(n)
		}
	})
}

func (w *world) strike(n *node) {
	total := 0
	for _, weight := range w.plan.weights {
		total += weight
	}
	if total == 0 {
		return
	}
	draw := w.rng.IntN(total)
	for i, weight := range w.plan.weights {
		if draw -= weight; draw < 0 {
			w.plan.faults[i](w, n, w.between(0, w.plan.lasting))
			return
		}
	}
}

// someNode draws a node, often the primary.
func (w *world) someNode() *node {
	if w.chance(0.4) {
		return w.leader()
	}
	return w.nodes[w.rng.IntN(len(w.nodes))]
}

// ends returns the addresses of the control plane and of all nodes.
func (w *world) ends() []int {
	ends := []int{controlPlane}
	for _, n := range w.nodes {
		ends = append(ends, n.id)
	}
	return ends
}

func (w *world) someEnd() int { return pick(w, w.ends()...) }

func (w *world) cutPair(a, b int, d time.Duration) {
	w.cut(a, b, d)
	w.cut(b, a, d)
}

// separate cuts a node off from all other nodes, in one direction or in both.
// The node still reaches the control plane.
func (w *world) separate(n *node, d time.Duration) {
	out, in := w.oneOrBoth()
	for _, other := range w.nodes {
		if out {
			w.cut(n.id, other.id, d+lease)
		}
		if in {
			w.cut(other.id, n.id, d+lease)
		}
	}
}

// oneOrBoth draws the directions of a cut.
func (w *world) oneOrBoth() (out, in bool) {
	out = w.chance(0.7)
	return out, !out || w.chance(0.7)
}

// tangle cuts the links of about half of all pairs, chosen at random. For
// example, a deposed primary may then reach replicas that its successor cannot
// reach.
func (w *world) tangle(_ *node, d time.Duration) {
	ends := w.ends()
	for i, a := range ends {
		for _, b := range ends[:i] {
			if w.chance(0.5) {
				w.cutPair(a, b, d+lease)
			}
		}
	}
}

// relay crashes all nodes but the primary, and crashes the primary when they
// come back. The next primary then knows only what is on its disk, and has
// missed the last messages of the old primary.
func (w *world) relay(_ *node, d time.Duration) {
	primary := w.leader()
	d = min(d, 250*time.Millisecond)
	for _, n := range w.nodes {
		if n != primary {
			w.crashFor(n, w.between(0, d))
		}
	}
	w.after(d, func() {
		if !w.healing {
			w.crashFor(primary, 2*lease)
		}
	})
}

// split divides the network into two sides. The control plane is on the side
// without n. The nodes on n's side may reach the control plane again before
// they reach the other nodes, and n may be slow to act on what it learns.
func (w *world) split(n *node, d time.Duration) {
	here := map[int]bool{n.id: true}
	for _, o := range w.nodes {
		if o != n && w.chance(0.5) {
			here[o.id] = true
		}
	}
	d += lease
	alone := pick(w, d, leaseWait+w.between(0, d/4))
	for _, a := range w.nodes {
		if !here[a.id] {
			continue
		}
		w.cutPair(a.id, controlPlane, alone)
		for _, b := range w.nodes {
			if !here[b.id] {
				w.cutPair(a.id, b.id, d)
			}
		}
	}
	if w.chance(0.5) {
		n.stall(d)
	}
}

// strand makes a primary hand over to a node that loses its disk before the
// control plane learns of the hand-over.
func (w *world) strand(d time.Duration) {
	n := w.leader()
	w.cut(n.id, controlPlane, d)
	w.handOver()
	w.after(w.between(0, d/2), func() {
		if role, _ := n.replica.Role(); !w.healing && n.up && role == partition.Relinquished {
			for _, m := range n.view.InSync {
				if to := w.nodes[nodeOf(m)]; to != n {
					w.wipe(to, d/4)
					return
				}
			}
		}
	})
}

// stall delays the node's reaction to new views from the control plane.
func (n *node) stall(d time.Duration) {
	if n.up && !n.stalled {
		n.stalled = true
		n.later(d, func() {
			n.stalled = false
			n.replica.Configure(n.view)
		})
	}
}

// fill leaves no space for new data on the node's disk.
func (n *node) fill(d time.Duration) {
	if n.up {
		n.w.note("full", n.id, uint64(d), 0, 0)
		n.replica.SetFull(true)
		n.later(d, func() { n.replica.SetFull(false) })
	}
}

// callSlow tells most nodes that the disk of one is slow. The verdict is advice, so it may be
// wrong, and the nodes may disagree. A primary that believes it about itself hands over.
func (w *world) callSlow(slow *node, d time.Duration) {
	w.note("slow", slow.id, uint64(d), 0, 0)
	for _, n := range w.nodes {
		if n.up && w.chance(0.8) {
			n.later(0, func() {
				n.replica.SetSlow([]string{slow.name})
				n.later(d, func() { n.replica.SetSlow(nil) })
			})
		}
	}
	if slow.up && slow.servingEpoch() != 0 {
		w.handOver()
	}
}

func (n *node) pause(d time.Duration) {
	n.w.note("pause", n.id, uint64(d), 0, 0)
	n.paused = max(n.paused, n.w.now+d)
}

func (w *world) crashFor(n *node, d time.Duration) {
	n.crash()
	w.startAfter(n, d)
}

func (w *world) startAfter(n *node, d time.Duration) {
	p := n.process
	w.after(d, func() {
		if !n.up && n.process == p && (n != w.away || w.apart) {
			n.start()
		}
	})
}

// disksKnown reports whether the control plane knows the current disks of all
// in-sync members.
func (w *world) disksKnown() bool {
	return !slices.ContainsFunc(w.control.view.InSync, func(m partition.Member) bool {
		return w.nodes[nodeOf(m)].disk.Store != m.Store
	})
}

// lossy reports whether an in-sync member is about to discard its copy.
func (w *world) lossy() bool {
	return slices.ContainsFunc(w.control.view.InSync, func(m partition.Member) bool {
		n := w.nodes[nodeOf(m)]
		return n.disk.Refused == m || n.reported == m
	})
}

// wipe crashes a node and empties its disk, if the cluster must survive that.
func (w *world) wipe(n *node, d time.Duration) {
	if !w.mayLose(n) {
		return
	}
	w.note("wipe", n.id, 0, 0, 0)
	w.count(wipes)
	n.crash()
	n.format()
	w.startAfter(n, d)
}

func (w *world) handOver() {
	for _, n := range w.nodes {
		if n.up && n.servingEpoch() != 0 {
			n.later(0, func() {
				to := pick(w, n.replica.View().InSync...)
				if n.servingEpoch() != 0 && n.replica.HandOver(to, 300*time.Millisecond) {
					w.note("hand over", n.id, uint64(nodeOf(to)), 0, 0)
					w.count(handOvers)
				}
			})
		}
	}
}
