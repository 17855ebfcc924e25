package data

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/degraded"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// This file makes a node hand over its last replicas before it stops.

const (
	// evacuationPercent is the share of Shutdown's time for the handover.
	evacuationPercent = 70
	// probePercent limits the share of that time for finding replicas that cannot read.
	probePercent = 60
	// copyPatience is how long a stop without a deadline waits for the next copy of a last replica.
	copyPatience = time.Minute
	// catchUpPatience replaces it while the node has no last replica, so that no data is at risk.
	catchUpPatience = 7 * time.Second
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
// spared replicas that have to replace this node have caught up. Without a deadline, it waits for as long
// as the copies progress. It returns an error if it gives up on a last replica that another node could take.
func (d *Data) Evacuate(ctx context.Context) error {
	m := d.Map()
	if d.Life.IsStopping() || d.Life.Err() != nil || m == nil || !d.Joined(m) || !d.MayLoseData() && !d.isNeededForSpared(m) {
		return nil
	}
	ctx, cancel := withShare(ctx, evacuationPercent)
	defer cancel()
	if db := d.db.Load(); db != nil && d.Volatile {
		probing, cancel := withShare(ctx, probePercent)
		db.ProbeReplicas(probing)
		cancel()
	}
	timedOut := d.awaitEvacuation(ctx)
	last := d.lastReplicas(d.Map())
	if len(last) == 0 || !timedOut && !d.Volatile {
		return nil
	}
	consequence := "data loss"
	if !d.Volatile {
		consequence = "data loss, unless the data is on disk"
	}
	loss := fmt.Errorf("%s: %w of %s, which no other node has taken in time: "+
		"unless the whole cluster stops, drain a node first, or give Shutdown more time", consequence, fault.ErrLastReplica, state.ListSome(last))
	d.Log.Error(loss.Error())
	if timedOut {
		return loss
	}
	return nil
}

// withShare limits a context to a share of its remaining time, if it has a deadline.
func withShare(ctx context.Context, percent time.Duration) (context.Context, context.CancelFunc) {
	if deadline, ok := ctx.Deadline(); ok {
		return context.WithTimeout(ctx, time.Until(deadline)/100*percent)
	}
	return context.WithCancel(ctx)
}

// awaitEvacuation also returns, without a timeout, if the other nodes are down or stopping too.
func (d *Data) awaitEvacuation(ctx context.Context) (timedOut bool) {
	canTakeOver := func(n topology.Node) bool { return n.ID != d.ID && n.Alive && !n.Stopping }
	// The map shows a crash only after a lease, and the replicas of such a node are already lost.
	isSilent := func(n topology.Node) bool { return canTakeOver(n) && !d.Ports.StillRunning(ctx, &n) }
	_, hasDeadline := ctx.Deadline()
	hadQuorum := time.Now()
	progress := evacuationProgress{since: time.Now()}
	for d.Life.Err() == nil && time.Since(hadQuorum) < quorumPatience {
		m := d.Map()
		self := m.Node(d.ID)
		if self == nil || !slices.ContainsFunc(m.Nodes, canTakeOver) {
			return false
		}
		if progress.observe(len(d.lastReplicas(m))) {
			d.Log.Info("waiting for other nodes to copy the last replicas of this node", "last_replicas", progress.left)
		}
		switch {
		case ctx.Err() != nil || !hasDeadline && progress.hasStalled():
			return true
		case !self.Stopping:
			// Raft orders the announcements, so of two nodes that stop together, one sees the other.
			announcing, cancel := context.WithTimeout(ctx, time.Second)
			_ = d.PrepareStop(announcing) // the map shows the outcome
			cancel()
		case progress.left == 0 && !d.isNeededForSpared(m) && wait.CountConcurrently(m.Nodes, isSilent) == 0:
			return false
		}
		if d.HoldsLease() {
			hadQuorum = time.Now()
		}
		_ = sleep.For(ctx, evacuationPoll)
	}
	return false
}

// evacuationProgress has the number of last replicas, and the time since which it is unchanged.
type evacuationProgress struct {
	left  int
	since time.Time
}

// observe records the number, and reports whether a wait for last replicas begins.
func (p *evacuationProgress) observe(left int) (begins bool) {
	if left == p.left {
		return false
	}
	begins = p.left == 0
	*p = evacuationProgress{left: left, since: time.Now()}
	return begins
}

func (p *evacuationProgress) hasStalled() bool {
	if p.left == 0 {
		return time.Since(p.since) >= catchUpPatience
	}
	return time.Since(p.since) >= copyPatience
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
