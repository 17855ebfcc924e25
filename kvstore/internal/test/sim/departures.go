package sim

import (
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
)

// This file has the read leases and the departures of clusterkit, for the control plane of the simulator.

// readLease is how long a renewal lets a follower answer reads. readLeaseWait is how long a departure
// lasts that its node does not confirm.
const (
	readLease     = lease * 3 / 4
	readLeaseWait = readLease*101/99 + time.Millisecond
)

// departure is a copy that has left the in-sync set in a version of the view, and may not know that.
type departure struct {
	member  partition.Member
	version uint64
}

// noteDepartures adds a departure for each copy with a session that has just left the in-sync set.
func (c *control) noteDepartures() {
	for _, m := range c.wereInSync {
		if slices.Contains(c.view.InSync, m) || !c.present(m) {
			continue
		}
		d := departure{member: m, version: c.view.Version}
		c.departures = append(c.departures, d)
		c.w.count(departedCopies)
		c.w.after(time.Duration(float64(readLeaseWait)/c.rate), func() {
			c.endDepartures(func(other departure) bool { return other == d })
		})
	}
	c.wereInSync = c.view.InSync
	c.showDepartures()
}

// endDepartures ends some departures, and tells the nodes.
func (c *control) endDepartures(ends func(departure) bool) {
	if !slices.ContainsFunc(c.departures, ends) {
		return
	}
	c.departures = slices.DeleteFunc(c.departures, ends)
	c.showDepartures()
	for _, n := range c.w.nodes {
		c.push(n)
	}
}

// endDeparturesOf ends those of a node, through a version of the view.
func (c *control) endDeparturesOf(node int, version uint64) {
	c.endDepartures(func(d departure) bool { return nodeOf(d.member) == node && d.version <= version })
}

func (c *control) showDepartures() {
	c.view.Departing = nil
	for _, d := range c.departures {
		c.view.Departing = append(c.view.Departing, d.member)
	}
}

// confirmDepartures tells the control plane if the node's view shows that its copy has left the in-sync set.
func (n *node) confirmDepartures() {
	version := n.view.Version
	if slices.ContainsFunc(n.view.Departing, func(m partition.Member) bool { return nodeOf(m) == n.id }) {
		n.w.toControl(n, func() { n.w.control.endDeparturesOf(n.id, version) })
	}
}

// holdsReadLease reports whether the node's in-sync copy may answer reads, by the node's view.
func (n *node) holdsReadLease() bool {
	return n.holdsLease() && n.view.Version >= n.readLeaseView && n.clock() < n.readLeaseEnd
}
