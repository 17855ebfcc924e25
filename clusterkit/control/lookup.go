package control

import (
	"unsafe"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// GetPartition returns the partition of the key.
func (ck *Plane) GetPartition(key string) (*topology.Partition, error) {
	if key == "" && ck.data.HasStorage() {
		return nil, errEmptyKey
	}
	m := ck.node.Map()
	if m == nil || !ck.node.MayAct(m) {
		return nil, fault.ErrNotReady
	}
	return &m.Partitions[topology.PartitionOf(m.Config.Hash, key, len(m.Partitions))], nil
}

// GetPartitionByID returns the partition as it is now: a hook or a job that only knows an ID, or an
// earlier state, gets the present nodes with it.
func (ck *Plane) GetPartitionByID(partitionID string) (*topology.Partition, error) {
	m := ck.node.Map()
	if m == nil || !ck.node.MayAct(m) {
		return nil, fault.ErrNotReady
	}
	return state.PartitionByID(m, partitionID)
}

// PartitionIndex returns the index of the key's partition.
func (ck *Plane) PartitionIndex(key []byte) (int, error) {
	m := ck.node.Map()
	if m == nil {
		return 0, fault.ErrNotReady
	}
	// The hash only reads the string, and keeps nothing of it.
	return topology.PartitionOf(m.Config.Hash, unsafe.String(unsafe.SliceData(key), len(key)), len(m.Partitions)), nil
}

// GetPrimary returns the primary of the partition, or nil if it has none.
func (ck *Plane) GetPrimary(partition *topology.Partition) *topology.Node {
	m := ck.mapOf(partition)
	if m == nil {
		return nil
	}
	n := m.Node(partition.Primary)
	if n == nil {
		return nil
	}
	c := *n
	return &c
}

// GetReplicas returns the nodes that must receive each write in addition to the primary.
func (ck *Plane) GetReplicas(partition *topology.Partition) []topology.Node {
	m := ck.mapOf(partition)
	if m == nil {
		return nil
	}
	return state.ReplicasOf(m, partition)
}

// GetNodes returns the primary, if there is one, followed by the replicas.
func (ck *Plane) GetNodes(partition *topology.Partition) []topology.Node {
	var nodes []topology.Node
	if primary := ck.GetPrimary(partition); primary != nil {
		nodes = append(nodes, *primary)
	}
	return append(nodes, ck.GetReplicas(partition)...)
}

// IsPrimary reports whether this node is the primary of the partition now.
func (ck *Plane) IsPrimary(partition *topology.Partition) bool {
	m := ck.mapOf(partition)
	if m == nil {
		return false
	}
	p := &m.Partitions[partition.Index]
	return p.Epoch == partition.Epoch && p.Primary == ck.opts.NodeID && state.HasInSync(p, ck.opts.NodeID, ck.node.StoreID) &&
		!ck.handover.HandedOver(p) && !ck.fence.Blocks(p) && ck.node.MayAct(m)
}

// IsReplica reports whether this node has or is making a copy of the partition, and is not its primary.
func (ck *Plane) IsReplica(partition *topology.Partition) bool {
	if ck.mapOf(partition) == nil || partition.Primary == ck.opts.NodeID {
		return false
	}
	_, ok := state.CopyOn(partition, ck.opts.NodeID, ck.node.StoreID)
	return ok
}

// IsComplete reports whether the copy on the node has all data.
func (ck *Plane) IsComplete(partition *topology.Partition, nodeID string) bool {
	m := ck.mapOf(partition)
	if m == nil {
		return false
	}
	n := m.Node(nodeID)
	return n != nil && state.HasInSync(partition, nodeID, n.Store)
}

// GetMyNodeID returns this node's ID.
func (ck *Plane) GetMyNodeID() string { return ck.opts.NodeID }

// mapOf returns the newest map, or nil if the partition is not in this cluster.
func (ck *Plane) mapOf(partition *topology.Partition) *topology.Map {
	m := ck.node.Map()
	if m == nil || partition == nil || partition.Index < 0 || partition.Index >= len(m.Partitions) {
		return nil
	}
	return m
}
