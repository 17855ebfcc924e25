package clusterkit

import (
	"context"
	"slices"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state"
	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
	"github.com/skshohagmiah/clusterkit/internal/degraded"
)

// This file connects a node to package degraded. slownodes.go applies the verdicts to Raft, package
// handover to the primaries, and the controller to the placement.

// monitorHolder is the name under which a node embeds its [degraded.Monitor].
type monitorHolder = degraded.Holder

// degradation is what a node needs to act on the verdicts.
type degradation struct {
	// checkLeadership and checkPrimaries wake the goroutines that give up these roles. Each has one slot.
	checkLeadership, checkPrimaries chan struct{}
	// slowDisks is the last argument of AvoidSlowNodes, or nil.
	slowDisks atomic.Pointer[[]string]
	// last is the set at the previous decision. Only followVerdicts uses it.
	last degraded.Set
}

func newDegradation() *degradation {
	return &degradation{checkLeadership: make(chan struct{}, 1), checkPrimaries: make(chan struct{}, 1)}
}

func (d *degradation) reportedDisks() []string {
	if nodes := d.slowDisks.Load(); nodes != nil {
		return *nodes
	}
	return nil
}

func (ck *ClusterKit) degradedNodes() degraded.Set { return degraded.MonitorOf(ck).Set() }

// followVerdicts is called after each decision of the monitor. mustFollow is set while the links of
// this node forbid it to lead Raft.
func (ck *ClusterKit) followVerdicts(mustFollow bool) {
	d, set := ck.degradation, ck.degradedNodes()
	hasChanged := ck.logVerdicts(d.last, set)
	// The handovers get a head start. A slow leader may lose its session in the election, and the
	// writes that it still had would end with an unknown outcome.
	isNewlyDegraded := set.Has(ck.opts.NodeID) && !d.last.Has(ck.opts.NodeID)
	d.last = set
	if hasChanged {
		ck.ready.Notify()
	}
	if hasChanged || set.Has(ck.opts.NodeID) {
		wake(d.checkPrimaries)
	}
	if mustFollow || (hasChanged || len(set) > 0) && !isNewlyDegraded {
		wake(d.checkLeadership)
	}
}

func wake(signal chan<- struct{}) {
	select {
	case signal <- struct{}{}:
	default:
	}
}

// logVerdicts logs the differences between two sets, and reports whether there are any.
func (ck *ClusterKit) logVerdicts(before, now degraded.Set) (differ bool) {
	for _, id := range now.Nodes() {
		if v := now[id]; v.Reason != before[id].Reason {
			ck.log.Warn("a node is degraded, and gives up its roles", "degraded_node", id, "reason", string(v.Reason), "detail", v.Detail)
			differ = true
		}
	}
	for _, id := range before.Nodes() {
		if !now.Has(id) {
			ck.log.Info("a node is no longer degraded", "degraded_node", id)
			differ = true
		}
	}
	return differ
}

func (ck *ClusterKit) degradedWarnings() (warnings []string) {
	for _, v := range ck.degradedNodes().Running(ck.Map()) {
		if v.Reason != degraded.SlowNetwork { // package links describes that in more detail
			warnings = append(warnings, v.Warning())
		}
	}
	return warnings
}

// isHeldBack reports whether this node could catch up, but its primaries do not let it because it is degraded.
func (ck *ClusterKit) isHeldBack(m *Map) bool {
	reason := degraded.MonitorOf(ck).SetForLibrary(m)[ck.opts.NodeID].Reason
	return ck.db.Load() != nil && reason != "" && reason != degraded.FailingStorage
}

// recallSpared lets a node with a DB stop without stopping a partition, whose other replicas are out of sync
// only because they are degraded. It announces the stop, and waits until they have caught up.
func (ck *ClusterKit) recallSpared(ctx context.Context) {
	if ck.db.Load() == nil || ck.hasVolatileData() || !ck.HoldsLease() || !ck.isNeededForSpared() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, evacuationTime(ctx))
	defer cancel()
	if ck.PrepareStop(ctx) != nil {
		return
	}
	for ctx.Err() == nil && ck.isNeededForSpared() {
		_ = sleep.For(ctx, evacuationPoll)
	}
}

// isNeededForSpared reports whether a partition would fall below MinInSync without this node, while it
// has a degraded learner that could take its place.
func (ck *ClusterKit) isNeededForSpared() bool {
	m, set := ck.Map(), ck.degradedNodes()
	return slices.ContainsFunc(m.Partitions, func(p Partition) bool {
		canReturn := func(c Member) bool {
			return set.Has(c.Node) && set[c.Node].Reason != degraded.FailingStorage && degraded.Stays(m, c) && !p.IsInSync(c)
		}
		isNeeded := state.HasInSync(&p, ck.opts.NodeID, ck.storeID) && len(p.InSync) <= m.Config.MinInSync
		return isNeeded && slices.ContainsFunc(p.Members, canReturn)
	})
}
