package sim

import "time"

// maxNodes is the upper limit of Options.Nodes.
const maxNodes = 5

// controlPlane is the address of the control plane on the network. The nodes
// have the addresses below it.
const controlPlane = maxNodes

// network has the time until which each one-way link is cut.
type network struct {
	cut [maxNodes + 1][maxNodes + 1]time.Duration
}

// carry delivers a message from one end of the network to another, where it
// runs do. The message may be lost, late, out of order, or delivered twice.
// node is the receiver, or nil for the control plane.
func (w *world) carry(from, to int, node *node, do func()) {
	if w.now < w.network.cut[from][to] {
		return
	}
	copies := 1
	if !w.healing {
		switch p := &w.plan; {
		case w.chance(p.loss):
			return
		case w.chance(p.repeat):
			copies = 2
		}
	}
	for range copies {
		d := w.between(50*time.Microsecond, 2*time.Millisecond)
		switch {
		case w.healing:
		case to == controlPlane && w.chance(2*w.plan.late):
			d = w.between(0, 2*w.plan.lasting)
		case w.chance(w.plan.late):
			d = w.between(0, pick(w, w.plan.lasting/2, w.plan.lasting/2, 3*time.Second))
		}
		w.queue.Push(w.now+d, event{node: node, do: do})
	}
}

// toNode delivers a message to a node.
func (w *world) toNode(from int, to *node, do func()) { w.carry(from, to.id, to, do) }

// toControl delivers a message to the control plane.
func (w *world) toControl(from *node, do func()) { w.carry(from.id, controlPlane, nil, do) }

// cut cuts a one-way link for d. When the link works again, the sender may be
// notified. Otherwise it must find out by itself which messages were lost.
func (w *world) cut(from, to int, d time.Duration) {
	if from == to {
		return
	}
	w.note("cut", min(from, to), uint64(from), uint64(to), uint64(d))
	w.network.cut[from][to] = max(w.network.cut[from][to], w.now+d)
	if from == controlPlane || to == controlPlane || w.chance(0.5) {
		return
	}
	n := w.nodes[from]
	w.queue.Push(w.now+d, event{node: n, process: n.process, do: func() {
		for _, m := range n.view.Members {
			if nodeOf(m) == to {
				n.replica.Reconnected(m)
			}
		}
	}})
}
