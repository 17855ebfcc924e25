package state

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// SetReplicationFactor changes the replication factor.
type SetReplicationFactor struct {
	ReplicationFactor int `json:"replication_factor"`
}

func (SetReplicationFactor) kind() commandKind { return kindReplication }

func (c SetReplicationFactor) apply(m *topology.Map, _ uint64) (*topology.Map, Result) {
	if m == nil {
		return m, refuse(fault.CodeNoCluster, "")
	}
	config := m.Config
	config.ReplicationFactor = c.ReplicationFactor
	if m.MinInSyncOrigin == topology.OriginDefault && c.ReplicationFactor > 0 {
		config = wantInSync(config, DefaultMinInSync(c.ReplicationFactor))
	}
	if config.PendingMinInSync > c.ReplicationFactor {
		config = wantInSync(config, max(config.MinInSync, c.ReplicationFactor))
	}
	if CheckConfig(config) != nil {
		return m, refuse(fault.CodeBadRequest, "replication factor %d is out of range: use %d (Config.MinInSync) to %d", c.ReplicationFactor, m.Config.MinInSync, maxReplicationFactor)
	}
	if nodes := placeableNodes(m, ""); nodes < c.ReplicationFactor && c.ReplicationFactor > m.Config.ReplicationFactor {
		return m, refuse(fault.CodeRefusedChange, "%d copies of each partition need as many nodes that are up and not drained, but there are only %d: add nodes first", c.ReplicationFactor, nodes)
	}
	e := newEdit(m)
	e.setConfig(config)
	return e.result(), Result{}
}

// SetMinInSync changes how many in-sync copies a write needs. A lower number applies at
// once. A higher one is pending until every partition has the copies.
type SetMinInSync struct {
	MinInSync int `json:"min_in_sync"`
}

func (SetMinInSync) kind() commandKind { return kindMinInSync }

func (c SetMinInSync) apply(m *topology.Map, _ uint64) (*topology.Map, Result) {
	if m == nil {
		return m, refuse(fault.CodeNoCluster, "")
	}
	if c.MinInSync < 1 || c.MinInSync > m.Config.ReplicationFactor {
		return m, refuse(fault.CodeBadRequest, "min-in-sync %d is out of range: use 1 to the replication factor, %d", c.MinInSync, m.Config.ReplicationFactor)
	}
	if nodes := placeableNodes(m, ""); nodes < c.MinInSync && c.MinInSync > max(m.Config.MinInSync, m.Config.PendingMinInSync) {
		return m, refuse(fault.CodeRefusedChange, "%d in-sync copies need as many nodes that are up and not drained, but there are only %d: add or start nodes first", c.MinInSync, nodes)
	}
	e := newEdit(m)
	e.setConfig(wantInSync(m.Config, c.MinInSync))
	if m.Protocol >= protocol.DefaultMinInSync {
		e.setMinInSyncOrigin(topology.OriginChosen)
	}
	return e.result(), Result{}
}

// Growing returns the configuration of a cluster that starts with one copy and grows into c.
func Growing(c topology.Config) topology.Config {
	return wantInSync(wantInSync(c, 1), c.MinInSync)
}

// wantInSync lowers MinInSync to copies, or makes the rise to it pending.
func wantInSync(c topology.Config, copies int) topology.Config {
	if copies > c.MinInSync {
		c.PendingMinInSync = copies
	} else {
		c.MinInSync, c.PendingMinInSync = copies, 0
	}
	return c
}

// settleMinInSync is the last step of every change of the map. It completes a pending rise
// if all partitions have the copies, so a rise stops no write.
//
// A new MinInSync gives each partition a new version. Primaries then apply it, and cannot
// shrink an in-sync set with a proposal that they made under the old number.
func settleMinInSync(prev, next *topology.Map) {
	pending := next.Config.PendingMinInSync
	lacks := func(p topology.Partition) bool { return topology.LiveInSync(next, &p) < pending }
	if pending > 0 && !slices.ContainsFunc(next.Partitions, lacks) {
		next.Config.MinInSync, next.Config.PendingMinInSync = pending, 0
	}
	if next.Config.MinInSync == prev.Config.MinInSync {
		return
	}
	next.Partitions = slices.Clone(next.Partitions)
	for i := range next.Partitions {
		if p := &next.Partitions[i]; IsAssigned(p) {
			p.Version++
		}
	}
}
