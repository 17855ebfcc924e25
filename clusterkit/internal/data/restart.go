package data

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/hooks"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/replication"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/wait"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
)

// This file makes a rolling restart safe for data in memory. A node hands over its last replicas
// before it stops, and is not ready after the start until it has its data back.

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

// hasVolatileData reports whether the application has data in memory, which its hooks copy.
func (d *Data) hasVolatileData() bool {
	return d.Volatile && !d.Managed && d.Hooks.CopiesData()
}

// Evacuate waits until other nodes have the partitions whose data would end with this process. With a DB,
// it returns an error if the time runs out. Other programs only log that, because Stop has always
// returned nil to them.
func (d *Data) Evacuate(ctx context.Context) error {
	if m := d.Map(); !d.hasVolatileData() || d.Life.IsStopping() || d.Life.Err() != nil || m == nil || !d.Joined(m) {
		return nil
	}
	timeout := evacuationTime(ctx)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if db := d.db.Load(); db != nil {
		probing, cancel := context.WithTimeout(ctx, timeout/100*probePercent)
		db.ProbeReplicas(probing)
		cancel()
	}
	d.awaitEvacuation(ctx)
	last := d.lastReplicas(d.Map())
	if len(last) == 0 {
		return nil
	}
	loss := fmt.Errorf("data loss: this node stops with the last replica of %s, which no other node has taken in time: "+
		"unless the whole cluster stops, drain a node first, or give Shutdown more time", hooks.ListSome(last))
	d.Log.Error(loss.Error())
	if ctx.Err() != nil && d.db.Load() != nil {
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
		case len(d.lastReplicas(m)) == 0 && wait.CountConcurrently(m.Nodes, isSilent) == 0:
			return
		}
		if d.HoldsLease() {
			hadQuorum = time.Now()
		}
		_ = sleep.For(ctx, evacuationPoll)
	}
}

// lastReplicas returns the partitions that are in sync here, and on no node that stays.
func (d *Data) lastReplicas(m *topology.Map) (partitionIDs []string) {
	for i := range m.Partitions {
		p := &m.Partitions[i]
		if state.HasInSync(p, d.ID, d.StoreID) && (len(p.InSync) == 1 || state.Endangered(m, p)) {
			partitionIDs = append(partitionIDs, p.ID)
		}
	}
	return partitionIDs
}

// AwaitsData reports whether the readiness of this node depends on its replicas.
func (d *Data) AwaitsData() bool {
	m := d.Map()
	isRolledBack := d.copier.Load() != nil && m != nil && replication.HasDeletions(m)
	return d.db.Load() != nil || d.hasVolatileData() || isRolledBack
}

// CheckData fails while a restarted node still has to copy partitions.
func (d *Data) CheckData(m *topology.Map) httpapi.Check {
	missing := d.MissingReplicas(m)
	return httpapi.Checked("data", missing == 0, fmt.Sprintf("this node has restarted, and still has to copy %d partitions: kvctl migration ls shows the progress", missing))
}

// MissingReplicas counts the partitions that a restarted node still has to copy. It leaves out those
// without a source, because an operator may start the next node only when this one is ready. Once
// the node has caught up, later moves do not count. Neither does a degraded node wait: a supervisor
// would keep restarting it.
func (d *Data) MissingReplicas(m *topology.Map) int {
	if d.caughtUp.Load() || m == nil || !d.Joined(m) {
		return 0
	}
	copyable, blocked := state.MissingReplicas(m, d.ID, d.StoreID)
	isNew := m.Node(d.ID).Incarnation == 1
	if isNew || d.isHeldBack(m) || copyable+blocked == 0 {
		d.caughtUp.Store(true)
		return 0
	}
	return copyable
}
