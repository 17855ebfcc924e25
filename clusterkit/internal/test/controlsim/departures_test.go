package controlsim

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/lease"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// This file follows the loops of controller/departures.go, and checks what LeasedMap promises.

// confirmDepartures confirms the departures of this node that its map shows.
func (n *simNode) confirmDepartures() {
	confirmation := state.ConfirmDepartures{Store: n.store, MapVersion: n.m.Version}
	session := state.Session{Node: n.name, Incarnation: n.session}
	if session.OpenIn(n.m) && confirmation.Changes(n.m) {
		n.step(func() { n.propose(confirmation, func(state.Result, error) {}) })
	}
}

// expireDepartures ends the departures that their nodes do not confirm.
func (c *simControl) expireDepartures() {
	n := c.n
	if c.table == nil || c.expiring {
		return
	}
	c.expiring = true
	again := func() {
		c.expiring = false
		c.expireDepartures()
	}
	m := n.m
	n.step(func() {
		expired, due := c.departures.Due(m, n.clock())
		delay, pending := c.departures.NextCheck(n.clock())
		switch {
		case due:
			n.w.result.expiredDepartures++
			n.decided(func() { c.apply(expired, func(state.Result, error) { again() }) })
		case pending:
			n.sleep(min(delay, lease.GatherDelay*10), again)
		case m != n.m:
			again()
		default:
			c.expiring = false
		}
	})
}

// checkReader checks a node that would answer reads from its in-sync copies. No primary may be free
// to commit without one of them.
func (w *simWorld) checkReader(n *simNode) {
	if n.m == w.raft.state || !w.opt.broken.coversReads(n, n.lease) {
		return
	}
	for i := range n.m.Partitions {
		p, committed := &n.m.Partitions[i], &w.raft.state.Partitions[i]
		own, ok := state.CopyOn(p, n.name, n.store)
		if !ok || !p.IsInSync(own) || committed.IsInSync(own) {
			continue
		}
		if !slices.ContainsFunc(committed.Departures, func(d topology.Departure) bool { return d.Member == own }) {
			w.violate("%s answers reads of %s by map %d, but writes no longer wait for it in map %d", n.name, p.ID, n.m.Version, w.raft.state.Version)
		}
	}
}
