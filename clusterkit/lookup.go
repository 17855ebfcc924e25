package clusterkit

import (
	"unsafe"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// GetPartition returns the partition of the key. It returns [ErrNotReady] while this
// node cannot be sure that its map is current: before it has joined, while it is cut
// off, and when it stops. With [ClusterKit.CopyPartitions], it refuses the empty key.
//
// A write that starts with GetPartition has one second to finish. A write that took
// longer must not be acknowledged, because it may have missed a new copy. See
// [ClusterKit.OnPartitionChange].
//
// GetPartition takes no lock and does not allocate. The result is part of an immutable
// map and must not be modified. [ClusterKit.GetPrimary], [ClusterKit.GetReplicas] and
// [ClusterKit.GetNodes] use the partition as it was then, so one request sees one set of
// nodes. Call GetPartition again for each request.
func (ck *ClusterKit) GetPartition(key string) (*Partition, error) {
	if key == "" && ck.data.HasStorage() {
		return nil, errEmptyKey
	}
	m := ck.node.Map()
	if m == nil || !ck.node.MayAct(m) {
		return nil, ErrNotReady
	}
	return &m.Partitions[topology.PartitionOf(m.Config.Hash, key, len(m.Partitions))], nil
}

// GetPartitionByID returns the partition as it is now: a hook or a job that only knows an
// ID, or an earlier state, gets the present nodes with it. The error is [ErrNotReady], as
// for [ClusterKit.GetPartition], or [ErrNoPartition].
func (ck *ClusterKit) GetPartitionByID(partitionID string) (*Partition, error) {
	m := ck.node.Map()
	if m == nil || !ck.node.MayAct(m) {
		return nil, ErrNotReady
	}
	return state.PartitionByID(m, partitionID)
}

// PartitionIndex returns the index of the key's partition. It returns [ErrNotReady]
// while this node has no map.
func (ck *ClusterKit) PartitionIndex(key []byte) (int, error) {
	m := ck.node.Map()
	if m == nil {
		return 0, ErrNotReady
	}
	// The hash only reads the string, and keeps nothing of it.
	return topology.PartitionOf(m.Config.Hash, unsafe.String(unsafe.SliceData(key), len(key)), len(m.Partitions)), nil
}

// GetPrimary returns the primary of the partition, or nil if it has none.
func (ck *ClusterKit) GetPrimary(partition *Partition) *Node {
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

// GetReplicas returns the nodes that must receive each write in addition to the
// primary. It includes copies that are still being made, so that they miss no write;
// [ClusterKit.IsComplete] tells them apart. It does not include nodes that are down.
func (ck *ClusterKit) GetReplicas(partition *Partition) []Node {
	m := ck.mapOf(partition)
	if m == nil {
		return nil
	}
	return state.ReplicasOf(m, partition)
}

// GetNodes returns the primary, if there is one, followed by the replicas.
func (ck *ClusterKit) GetNodes(partition *Partition) []Node {
	var nodes []Node
	if primary := ck.GetPrimary(partition); primary != nil {
		nodes = append(nodes, *primary)
	}
	return append(nodes, ck.GetReplicas(partition)...)
}

// IsPrimary reports whether this node is the primary of the partition now. It is true
// on at most one node at any moment. Once there is another primary, it stays false for
// this value of partition.
func (ck *ClusterKit) IsPrimary(partition *Partition) bool {
	m := ck.mapOf(partition)
	if m == nil {
		return false
	}
	p := &m.Partitions[partition.Index]
	return p.Epoch == partition.Epoch && p.Primary == ck.opts.NodeID && state.HasInSync(p, ck.opts.NodeID, ck.node.StoreID) &&
		!ck.handover.HandedOver(p) && !ck.fence.Blocks(p) && ck.node.MayAct(m)
}

// IsReplica reports whether this node has or is making a copy of the partition, and is
// not its primary.
func (ck *ClusterKit) IsReplica(partition *Partition) bool {
	if ck.mapOf(partition) == nil || partition.Primary == ck.opts.NodeID {
		return false
	}
	_, ok := state.CopyOn(partition, ck.opts.NodeID, ck.node.StoreID)
	return ok
}

// IsComplete reports whether the copy on the node has all data. It is false while the
// copy is being made.
func (ck *ClusterKit) IsComplete(partition *Partition, nodeID string) bool {
	m := ck.mapOf(partition)
	if m == nil {
		return false
	}
	n := m.Node(nodeID)
	return n != nil && state.HasInSync(partition, nodeID, n.Store)
}

// GetMyNodeID returns this node's ID.
func (ck *ClusterKit) GetMyNodeID() string { return ck.opts.NodeID }

// mapOf returns the newest map, or nil if the partition is not in this cluster.
func (ck *ClusterKit) mapOf(partition *Partition) *Map {
	m := ck.node.Map()
	if m == nil || partition == nil || partition.Index < 0 || partition.Index >= len(m.Partitions) {
		return nil
	}
	return m
}
