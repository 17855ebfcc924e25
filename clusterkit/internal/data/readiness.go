package data

import (
	"fmt"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// A node is not ready after its start until it has its data. So a rolling restart that waits for
// readiness never stops the last replica.

// AwaitsData reports whether the readiness of this node depends on its replicas.
func (d *Data) AwaitsData() bool { return !d.Managed && d.Hooks.CopiesData() }

// CheckData fails while a node that has started still has to copy partitions.
func (d *Data) CheckData(m *topology.Map) httpapi.Check {
	missing := d.MissingReplicas(m)
	return httpapi.Checked("data", missing == 0, fmt.Sprintf("this node has started, and waits for the copies of %d partitions: kvctl migration ls shows the progress", missing))
}

// MissingReplicas counts the partitions that this node still has to copy, or that the next crash could
// lose. It leaves out those without a source, because an operator may start the next node only when this
// one is ready. Once the node has caught up, later moves do not count.
func (d *Data) MissingReplicas(m *topology.Map) int {
	if d.caughtUp.Load() || m == nil || !d.Joined(m) {
		return 0
	}
	copyable, blocked := d.countMissing(m)
	if copyable+blocked == 0 {
		d.caughtUp.Store(true)
	}
	return copyable
}

func (d *Data) countMissing(m *topology.Map) (copyable, blocked int) {
	if isNew := m.Node(d.ID).Incarnation == 1; isNew {
		return state.MissingRedundancy(m, d.ID, d.StoreID), 0
	}
	copyable, blocked = state.MissingReplicas(m, d.ID, d.StoreID)
	if d.MayLoseData() {
		copyable += state.LastReplicas(m, d.ID)
	}
	return copyable, blocked
}

// ObserveReadiness is called with each map. A degraded node may have all its replicas for only one map.
func (d *Data) ObserveReadiness(m *topology.Map) {
	if db := d.db.Load(); db != nil {
		db.ObserveMap(m)
	}
	if !d.caughtUp.Load() && d.AwaitsData() {
		d.MissingReplicas(m)
	}
}

// isStarting reports whether this node has not had its data yet. It may then catch up although it is degraded.
func (d *Data) isStarting() bool { return !d.caughtUp.Load() }
