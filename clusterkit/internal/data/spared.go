package data

import (
	"context"
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
	"github.com/skshohagmiah/clusterkit/internal/degraded"
)

// isHeldBack reports whether this node could catch up, but its primaries do not let it because it is degraded.
func (d *Data) isHeldBack(m *topology.Map) bool {
	reason := d.Degraded.SetForLibrary(m)[d.ID].Reason
	return d.db.Load() != nil && reason != "" && reason != degraded.FailingStorage
}

// RecallSpared lets a node with a DB stop without stopping a partition, whose other replicas are out of sync
// only because they are degraded. It announces the stop, and waits until they have caught up.
func (d *Data) RecallSpared(ctx context.Context) {
	if d.db.Load() == nil || d.hasVolatileData() || !d.HoldsLease() || !d.isNeededForSpared() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, evacuationTime(ctx))
	defer cancel()
	if d.PrepareStop(ctx) != nil {
		return
	}
	for ctx.Err() == nil && d.isNeededForSpared() {
		_ = sleep.For(ctx, evacuationPoll)
	}
}

// isNeededForSpared reports whether a partition would fall below MinInSync without this node, while it
// has a degraded learner that could take its place.
func (d *Data) isNeededForSpared() bool {
	m, set := d.Map(), d.Degraded.Set()
	return slices.ContainsFunc(m.Partitions, func(p topology.Partition) bool {
		canReturn := func(c topology.Member) bool {
			return set.Has(c.Node) && set[c.Node].Reason != degraded.FailingStorage && degraded.Stays(m, c) && !p.IsInSync(c)
		}
		isNeeded := state.HasInSync(&p, d.ID, d.StoreID) && len(p.InSync) <= m.Config.MinInSync
		return isNeeded && slices.ContainsFunc(p.Members, canReturn)
	})
}
