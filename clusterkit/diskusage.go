package clusterkit

import (
	"context"
	"fmt"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/placement"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// ReportDiskUsage records the disk usage of this node in the map. The leader then moves replicas
// from nodes that are low on space to nodes that have reported room for them. Each report is a Raft
// entry, so an application sends one only after a significant change. The errors match
// [ErrRefused], [ErrStale], [ErrNoLeader] or [ErrUnknown].
func (ck *ClusterKit) ReportDiskUsage(ctx context.Context, usage topology.DiskUsage) error {
	usage.Store = ck.storeID
	return ck.change(ctx, "report the disk usage", state.ReportDisk{Session: ck.sessionRef(), Usage: usage})
}

// divert adapts the plan to the disk usage of the nodes, between two full plans.
func (p *planner) divert(ctx context.Context, m *Map, nodes []placement.Node) error {
	if m == p.diverted {
		return nil
	}
	changes := state.Divert(m, nodes)
	if len(changes) == 0 {
		p.diverted = m
		return nil
	}
	if _, err := p.proposer.apply(ctx, state.Plan{Term: p.sessionManager.Term, Desired: changes}); err != nil {
		return fmt.Errorf("record the diversions: %w", err)
	}
	p.log.Info("placement changed because of disk space", "partitions", len(changes))
	return nil
}
