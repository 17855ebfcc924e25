package engine

import (
	"context"
	"fmt"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/degraded"
	"github.com/skshohagmiah/clusterkit/engine/internal/slowdisk"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// This file connects the engine to package degraded. It adds the detectors for the disk, and applies
// the verdicts to the primaries and the in-sync sets. acks.go times the replicas.

// leaseGrace is how long a degraded node still hands partitions over after its lease has run
// out. A slow Raft leader renews leases too late, and a hand-over needs a control plane.
const leaseGrace = 5 * time.Second

func (n *Node) addDetectors() {
	n.degraded.AddDetector(n.findSlowDisk)
	n.degraded.AddDetector(n.findLowSpace)
}

func (n *Node) findSlowDisk() degraded.Finding {
	n.degraded.SetDiskLatency(n.disks.Latency())
	v := n.disks.Verdict()
	if !v.Slow {
		return degraded.Finding{}
	}
	return degraded.Finding{Reason: degraded.SlowDisk, Detail: n.describeDisk(v)}
}

func (n *Node) findLowSpace() degraded.Finding {
	if !n.DiskFull() {
		return degraded.Finding{}
	}
	return degraded.Finding{Reason: degraded.LowSpace, Detail: fmt.Sprintf("its disk has less than the %d MiB free that writes need", WriteReserve>>20)}
}

// markSpared tells the replicas which nodes their writes should not wait for.
func (n *Node) markSpared(m *clusterkit.Map, set degraded.Set) {
	if len(set) == 0 && !n.markedSpared {
		return
	}
	n.markedSpared = len(set) > 0
	var o Outbox
	for _, r := range n.allReplicas() {
		nodes := set.Avoided(m, &m.Partitions[r.id])
		r.during(&o, func(sm *partition.Replica) { sm.SetSlow(nodes) })
	}
	n.Flush(&o)
}

// stepAside hands over the primaries of this node while it is degraded, until the context ends.
func (n *Node) stepAside(ctx context.Context) {
	var leasedAt time.Time
	for sleep.For(ctx, degraded.Interval/2) == nil {
		m := n.cluster.Map()
		if n.cluster.HoldsLease() {
			leasedAt = time.Now()
		}
		set := n.degraded.Set()
		if m == nil || !set.Has(n.self.Node) || time.Since(leasedAt) >= leaseGrace {
			continue
		}
		isHealthier := func(p *clusterkit.Partition, node string) bool {
			return !set.MayLead(m, p, n.self.Node) && set.MayLead(m, p, node)
		}
		n.handOverAll(m, isHealthier, n.handOverPartition)
	}
}

// DiskSlow reports whether the disk of this node is much slower than those of the others, or is on
// probation after that.
func (n *Node) DiskSlow() bool { return n.disks.Verdict().Slow || n.isDegradedFor(degraded.SlowDisk) }

// Degraded returns the nodes that are degraded, as far as this node knows.
func (n *Node) Degraded() degraded.Set { return n.degraded.Set() }

// DegradedReason returns why a running node is degraded, or "".
func (n *Node) DegradedReason(m *clusterkit.Map, node string) string {
	return string(n.degraded.Set().ReasonOf(m, node))
}

func (n *Node) isDegradedFor(reason degraded.Reason) bool {
	return n.degraded.Set()[n.self.Node].Reason == reason
}

// SlowWarnings describes the disk of this node if it is slow. [Node.Warnings] includes it. kvctl
// recognizes the words before the colon.
func (n *Node) SlowWarnings() []string {
	if !n.DiskSlow() {
		return nil
	}
	return []string{fmt.Sprintf("%s: check the disk of %s, or replace the node", n.describeDisk(n.disks.Verdict()), n.dir)}
}

func (n *Node) describeDisk(v slowdisk.Verdict) string {
	return fmt.Sprintf("the disk of %s is slow: a write took %v, compared with %v on other nodes",
		n.self.Node, v.Latency.Round(time.Millisecond), v.Peers.Round(10*time.Microsecond))
}

// diskNodes connects the watch of the disk to the log and to the other nodes.
func (n *Node) diskNodes() slowdisk.Nodes {
	return slowdisk.Nodes{
		Self:      n.self.Node,
		Map:       n.cluster.Map,
		Client:    n.client,
		ProbeLog:  n.commitLog.probe,
		IsAvoided: func() bool { return n.isDegradedFor(degraded.SlowDisk) },
	}
}
