package controlsim

import (
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// A simCompanion reports the end of one process of a node. It runs on the node's machine,
// so the node's messages and its own are lost together.
type simCompanion struct {
	of      *simNode
	process string
	settled bool
}

// processHasEnded lets the companion of the current process report its end. The report may
// be late or repeated, and the next process may already run then. Some companions have died
// too.
func (n *simNode) processHasEnded() {
	w := n.w
	if !w.opt.companions || w.chance(0.3) {
		return
	}
	led := n.ruling
	copies := 1
	if w.chance(0.2) {
		copies = 2
	}
	for range copies {
		c := &simCompanion{of: n, process: n.processID()}
		d := w.between(100*time.Microsecond, 5*time.Millisecond)
		if w.chance(0.3) {
			d = w.between(0, simLongestDelay)
		}
		w.after(d, func() {
			// A voter stands for election only if the process led the current term.
			if led != nil && led == w.raft.newest() {
				w.raft.elect(w.nodes[w.rng.IntN(len(w.nodes))])
			}
			c.report(50)
		})
	}
}

// report sends the report to all other nodes, and repeats it until the leader has settled
// it.
func (c *simCompanion) report(attempts int) {
	w := c.of.w
	if c.settled || attempts == 0 {
		return
	}
	for _, to := range w.nodes {
		if to != c.of {
			w.send(c.of, to, func() { to.endProcess(c) })
		}
	}
	w.after(w.between(5*time.Millisecond, 30*time.Millisecond), func() { c.report(attempts - 1) })
}

// endProcess handles a report, as Manager.EndProcess does.
func (n *simNode) endProcess(c *simCompanion) {
	leader, w := n.sessionManager(), n.w
	if leader == nil {
		return
	}
	session, open := w.opt.broken.sessionOf(n.m, c.of.name, c.process)
	if !open {
		c.settled = true
		return
	}
	if next := (topology.Node{ID: session.Node, Incarnation: session.Incarnation + 1}); !w.opt.managed && !leader.table.KnowsOthers(n.m, next, n.clock()) {
		return
	}
	w.say("%s ends %v, whose process %s has ended", n.name, session, c.process)
	w.result.reports++
	n.decided(func() {
		leader.apply(state.EndSession{Term: leader.number, Sessions: []state.Session{session}, DropCopies: !w.opt.managed}, func(_ state.Result, err error) {
			c.settled = c.settled || err == nil
		})
	})
}
