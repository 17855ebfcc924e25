package transcripts

import (
	"fmt"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
)

// This file stands in for clusterkit: the map that Raft keeps, sessions and leases.

// raft is the name of the Raft group in scripts and transcripts.
const raft = "raft"

// publishMap passes the map at once to all nodes that are connected to Raft.
func (c *cluster) publishMap() {
	c.print(raft, "map %s", formatView(c.view))
	for _, n := range c.runningNodes() {
		if !c.connected(n.name, raft) {
			continue
		}
		n.replica.Configure(c.view)
		n.process()
		if slices.Contains(c.view.Departing, n.member) {
			c.send(n.name, raft, "ConfirmDepartures", func() { c.endDeparture(n) })
		}
	}
}

// proposeInSync applies a primary's proposal as a compare-and-set.
func (c *cluster) proposeInSync(change partition.InSyncChange) {
	if change.Epoch != c.view.Epoch || change.Version != c.view.Version {
		c.print(raft, "reject the outdated proposal")
		return
	}
	c.setInSync(change.InSync)
}

// setInSync replaces the in-sync set. A removed replica with a lease may still serve reads, so the
// map lists it as departing.
func (c *cluster) setInSync(inSync []partition.Member) {
	for _, m := range c.view.InSync {
		if !slices.Contains(inSync, m) && c.nodes[m.Node].hasLease {
			c.view.Departing = with(c.view.Departing, m)
		}
	}
	c.view.InSync = inSync
	c.view.Version++
	c.publishMap()
}

// endDeparture records that a departing replica has stopped serving reads.
func (c *cluster) endDeparture(n *node) {
	if slices.Contains(c.view.Departing, n.member) {
		c.view.Departing = without(c.view.Departing, n.member)
		c.publishMap()
	}
}

// transfer applies a primary's request for a successor.
func (c *cluster) transfer(t partition.Transfer) {
	if t.Epoch != c.view.Epoch || !slices.Contains(c.view.InSync, t.To) {
		c.print(raft, "reject the outdated transfer")
		return
	}
	c.beginEpoch(t.To)
}

func (c *cluster) beginEpoch(primary partition.Member) {
	c.view.Primary = primary
	c.view.Epoch++
	c.view.Version++
	c.publishMap()
}

// failOver ends the session of the primary, and names its successor.
func (c *cluster) failOver(successor *node) error {
	old := c.nodes[c.view.Primary.Node]
	if successor == old || !slices.Contains(c.view.InSync, successor.member) {
		return fmt.Errorf("%s is not an in-sync follower", successor.name)
	}
	if old.hasLease {
		return fmt.Errorf("%s still holds its lease: use crash or expire-lease first", old.name)
	}
	c.view.Absent = with(c.view.Absent, old.member)
	c.beginEpoch(successor.member)
	return nil
}

// renewSession gives a node a session, a lease and the current map.
func (c *cluster) renewSession(n *node) {
	c.view.Absent = without(c.view.Absent, n.member)
	c.publishMap()
	n.hasLease = true
}

// handOver asks the primary to pass on its role, as the engine does when the plan prefers another node.
func (c *cluster) handOver(successor *node) error {
	old, err := c.runningNode(c.view.Primary.Node)
	if err != nil {
		return err
	}
	if !old.replica.HandOver(successor.member, 2*time.Second) {
		return fmt.Errorf("%s cannot hand over to %s now: it must be serving, and the successor an in-sync follower", old.name, successor.name)
	}
	old.process()
	return nil
}

// addReplica assigns the partition to a new, empty node.
func (c *cluster) addReplica(args []string) error {
	n, err := c.addNode(args[0])
	if err != nil {
		return err
	}
	c.view.Members = with(c.view.Members, n.member)
	c.view.Version++
	c.publishMap()
	return nil
}

func (c *cluster) removeReplica(n *node) error {
	if n.member == c.view.Primary {
		return fmt.Errorf("%s is the primary: use hand-over first", n.name)
	}
	c.view.Members = without(c.view.Members, n.member)
	c.view.Absent = without(c.view.Absent, n.member)
	c.setInSync(without(c.view.InSync, n.member))
	return nil
}

// with and without return new slices, because replicas keep the views that they were given.
func with(members []partition.Member, m partition.Member) []partition.Member {
	return append(without(members, m), m)
}

func without(members []partition.Member, m partition.Member) []partition.Member {
	return slices.DeleteFunc(slices.Clone(members), func(other partition.Member) bool { return other == m })
}
