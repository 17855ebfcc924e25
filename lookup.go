package clusterkit

// GetPartition returns the partition of the key. It returns [ErrNotReady] while this
// node cannot be sure that its map is current: before it has joined, while it is cut
// off, and when it stops. With [ClusterKit.CopyPartitions], it refuses the empty key.
//
// A write that starts with GetPartition has one second to finish. A write that took
// longer must not be acknowledged, because it may have missed a new copy: see
// [ClusterKit.OnPartitionChange]. Reading the body of a request counts too, so read it before
// this call, as the example of [ClusterKit.Forward] does.
//
// GetPartition takes no lock and does not allocate. The result is part of an immutable
// map and must not be modified. [ClusterKit.GetPrimary], [ClusterKit.GetReplicas] and
// [ClusterKit.GetNodes] use the partition as it was then, so one request sees one set of
// nodes. Call GetPartition again for each request.
func (ck *ClusterKit) GetPartition(key string) (*Partition, error) {
	return ck.plane().GetPartition(key)
}

// GetPartitionByID returns the partition as it is now: a hook or a job that only knows an
// ID, or an earlier state, gets the present nodes with it. The error is [ErrNotReady], as
// for [ClusterKit.GetPartition], or [ErrNoPartition].
func (ck *ClusterKit) GetPartitionByID(partitionID string) (*Partition, error) {
	return ck.plane().GetPartitionByID(partitionID)
}

// PartitionIndex returns the index of the key's partition. It returns [ErrNotReady]
// while this node has no map.
func (ck *ClusterKit) PartitionIndex(key []byte) (int, error) { return ck.plane().PartitionIndex(key) }

// GetPrimary returns the primary of the partition, or nil if it has none.
func (ck *ClusterKit) GetPrimary(partition *Partition) *Node { return ck.plane().GetPrimary(partition) }

// GetReplicas returns the nodes that must receive each write in addition to the
// primary. It includes copies that are still being made, so that they miss no write;
// [ClusterKit.IsComplete] tells them apart. It does not include nodes that are down.
func (ck *ClusterKit) GetReplicas(partition *Partition) []Node {
	return ck.plane().GetReplicas(partition)
}

// GetNodes returns the primary, if there is one, followed by the replicas.
func (ck *ClusterKit) GetNodes(partition *Partition) []Node { return ck.plane().GetNodes(partition) }

// IsPrimary reports whether this node is the primary of the partition now. It is true
// on at most one node at any moment. Once there is another primary, it stays false for
// this value of partition. partition.Epoch is a fencing token, because each new primary has a
// higher epoch.
func (ck *ClusterKit) IsPrimary(partition *Partition) bool { return ck.plane().IsPrimary(partition) }

// IsReplica reports whether this node has or is making a copy of the partition, and is
// not its primary.
func (ck *ClusterKit) IsReplica(partition *Partition) bool { return ck.plane().IsReplica(partition) }

// IsComplete reports whether the copy on the node has all data. It is false while the
// copy is being made.
func (ck *ClusterKit) IsComplete(partition *Partition, nodeID string) bool {
	return ck.plane().IsComplete(partition, nodeID)
}

// GetMyNodeID returns this node's ID.
func (ck *ClusterKit) GetMyNodeID() string { return ck.plane().GetMyNodeID() }

// HoldsLease reports whether this node holds its lease. Without it, [ClusterKit.IsPrimary]
// is false, and an application with ManagedReplication must confirm its role with the
// other replicas. It takes no lock and costs one reading of the clock. To
// serve a read, get the value first and then check the lease.
func (ck *ClusterKit) HoldsLease() bool { return ck.plane().HoldsLease() }
