package clustertest

import (
	"slices"
	"time"
)

// Cut blocks all traffic between two nodes until [Cluster.Heal]. Like with an unplugged
// cable, connections do not break. Data waits and arrives after Heal, unless the sender
// or the reader has given up.
func (c *Cluster) Cut(a, b string) {
	c.tb.Helper()
	c.CutOneWay(a, b)
	c.CutOneWay(b, a)
}

// CutOneWay blocks the traffic from one node to another until [Cluster.Heal]. Existing
// connections still work in the other direction. New ones cannot be made.
func (c *Cluster) CutOneWay(from, to string) {
	c.tb.Helper()
	c.network.Cut(c.hostOf(from), c.hostOf(to))
}

// Isolate cuts the given nodes off from all others until [Cluster.Heal]. They can still
// reach each other. Requests from [Cluster.HTTPClient] still reach them.
func (c *Cluster) Isolate(ids ...string) {
	c.tb.Helper()
	for _, id := range ids {
		inside := c.member(id).id
		for _, other := range c.IDs() {
			if !slices.Contains(ids, other) {
				c.Cut(inside, other)
			}
		}
	}
}

// SetDelay sets the time that data take from one node to another, until [Cluster.Heal].
func (c *Cluster) SetDelay(from, to string, delay time.Duration) {
	c.tb.Helper()
	c.network.SetDelay(c.hostOf(from), c.hostOf(to), delay)
}

// Stall holds back for some time what one node sends to another. That is how TCP shows lost
// packets to a program.
func (c *Cluster) Stall(from, to string, d time.Duration) {
	c.tb.Helper()
	c.network.Stall(c.hostOf(from), c.hostOf(to), d)
}

// ClosePorts blocks all connections to a node until [Cluster.Heal], like a firewall that drops
// packets. That includes those of clients. The connections that the node opens itself still work.
func (c *Cluster) ClosePorts(id string) {
	c.tb.Helper()
	c.network.ClosePorts(c.member(id).id)
}

// UseTCPBackoff makes connections as slow to recover from a cut as those of Linux, which repeats
// dropped packets at intervals that double. Data can then wait as long again as the cut has lasted.
// Without it, they arrive at [Cluster.Heal].
func (c *Cluster) UseTCPBackoff() { c.network.UseBackoff() }

// Heal removes all cuts, delays and stalls, and opens all ports.
func (c *Cluster) Heal() { c.network.Heal() }

// Pause stops the traffic of a node in both directions until [Cluster.Resume], while
// its clock continues. To the other nodes it looks like a process after SIGSTOP: they
// can connect, but get no answer. The node itself continues to run: it notices that its
// lease expires, its hooks continue, and it writes to its disk.
func (c *Cluster) Pause(id string) {
	c.tb.Helper()
	c.network.SetPaused(c.member(id).id, true)
}

// Resume ends a pause. Data that was sent to the node in the meantime arrives now.
func (c *Cluster) Resume(id string) {
	c.tb.Helper()
	c.network.SetPaused(c.member(id).id, false)
}

// hostOf checks that a name is that of a node, or [Outside].
func (c *Cluster) hostOf(name string) string {
	c.tb.Helper()
	if name == Outside {
		return name
	}
	return c.member(name).id
}
