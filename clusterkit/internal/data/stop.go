package data

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/control/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/hooks"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/wait"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
	"github.com/skshohagmiah/clusterkit/internal/degraded"
)

// This file makes a node hand over its last replicas before it stops.

const (
	// evacuationPercent is the share of Shutdown's time for the handover, and evacuationTimeout
	// applies if that time has no limit.
	evacuationPercent = 70
	evacuationTimeout = 30 * time.Second
	// probePercent limits the share of that time for finding replicas that cannot read.
	probePercent = 60
	// quorumPatience is how long a stopping node waits for a Raft leader. Without one, the other
	// nodes are probably stopping too.
	quorumPatience = 3 * time.Second
	evacuationPoll = 20 * time.Millisecond
)

// MayLoseData reports whether the data that the application's hooks copy may end with this process. Only
// a seal shows that a storage is durable, because a program can keep a map without setting VolatileStore.
func (d *Data) MayLoseData() bool {
	return !d.Managed && d.Hooks.CopiesData() && (d.Volatile || d.swapSeal == nil)
}

// Evacuate waits until other nodes have the partitions whose data may end with this process, and until the
// spared replicas that have to replace this node have caught up. If the time runs out, it returns an error
// for volatile data. Other data may be durable, so it only logs that.
func (d *Data) Evacuate(ctx context.Context) error {
	m := d.Map()
	if d.Life.IsStopping() || d.Life.Err() != nil || m == nil || !d.Joined(m) || !d.MayLoseData() && !d.isNeededForSpared(m) {
		return nil
	}
	timeout := evacuationTime(ctx)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if db := d.db.Load(); db != nil && d.Volatile {
		probing, cancel := context.WithTimeout(ctx, timeout/100*probePercent)
		db.ProbeReplicas(probing)
		cancel()
	}
	d.awaitEvacuation(ctx)
	last := d.lastReplicas(d.Map())
	if len(last) == 0 {
		return nil
	}
	const fix = "unless the whole cluster stops, drain a node first, or give Shutdown more time"
	if !d.Volatile {
		if ctx.Err() != nil {
			d.Log.Warn("this node stops with the last replica of " + hooks.ListSome(last) + ", which is lost if it is only in memory: " + fix)
		}
		return nil
	}
	loss := fmt.Errorf("data loss: this node stops with the last replica of %s, which no other node has taken in time: %s", hooks.ListSome(last), fix)
	d.Log.Error(loss.Error())
	if ctx.Err() != nil {
		return loss
	}
	return nil
}

// evacuationTime returns how long a stopping node may wait for other nodes to take its replicas.
func evacuationTime(ctx context.Context) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return time.Until(deadline) / 100 * evacuationPercent
	}
	return evacuationTimeout
}

func (d *Data) awaitEvacuation(ctx context.Context) {
	canTakeOver := func(n topology.Node) bool { return n.ID != d.ID && n.Alive && !n.Stopping }
	// The map shows a crash only after a lease, and the replicas of such a node are already lost.
	isSilent := func(n topology.Node) bool { return canTakeOver(n) && !d.Ports.StillRunning(ctx, &n) }
	hadQuorum := time.Now()
	for ctx.Err() == nil && d.Life.Err() == nil && time.Since(hadQuorum) < quorumPatience {
		m := d.Map()
		self := m.Node(d.ID)
		switch {
		case self == nil || !slices.ContainsFunc(m.Nodes, canTakeOver):
			return
		case !self.Stopping:
			// Raft orders the announcements, so of two nodes that stop together, one sees the other.
			announcing, cancel := context.WithTimeout(ctx, time.Second)
			_ = d.PrepareStop(announcing) // the map shows the outcome
			cancel()
		case len(d.lastReplicas(m)) == 0 && !d.isNeededForSpared(m) && wait.CountConcurrently(m.Nodes, isSilent) == 0:
			return
		}
		if d.HoldsLease() {
			hadQuorum = time.Now()
		}
		_ = sleep.For(ctx, evacuationPoll)
	}
}

// lastReplicas returns the partitions that may be lost here, and are in sync on no node that stays.
func (d *Data) lastReplicas(m *topology.Map) (partitionIDs []string) {
	if !d.MayLoseData() {
		return nil
	}
	for i := range m.Partitions {
		p := &m.Partitions[i]
		if state.HasInSync(p, d.ID, d.StoreID) && (len(p.InSync) == 1 || state.Endangered(m, p)) {
			partitionIDs = append(partitionIDs, p.ID)
		}
	}
	return partitionIDs
}

// isNeededForSpared reports whether a partition would fall below MinInSync without this node, while it
// has a degraded learner that could take its place.
func (d *Data) isNeededForSpared(m *topology.Map) bool {
	set := d.Degraded.Set()
	return d.HasDB() && slices.ContainsFunc(m.Partitions, func(p topology.Partition) bool {
		canReturn := func(c topology.Member) bool {
			return set.Has(c.Node) && set[c.Node].Reason != degraded.FailingStorage && degraded.Stays(m, c) && !p.IsInSync(c)
		}
		isNeeded := state.HasInSync(&p, d.ID, d.StoreID) && len(p.InSync) <= m.Config.MinInSync
		return isNeeded && slices.ContainsFunc(p.Members, canReturn)
	})
}
