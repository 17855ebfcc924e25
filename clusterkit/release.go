package clusterkit

import (
	"context"
	"time"
)

// HandlePartitionRelease adds a hook that deletes this node's data of a partition. It is called
// when all of this holds:
//
//   - This node has no copy of the partition, and none is planned for it.
//   - Other nodes that are up have all the complete copies that the replication factor asks for.
//   - All nodes know that, and requests that started earlier have had their second to finish.
//   - The copies were confirmed by a nil from [ClusterKit.HandlePartitionChange] hooks, or by
//     [ClusterKit.Acknowledge]. So a program with an [ClusterKit.OnPartitionChange] hook needs
//     [Options.ExplicitAcknowledge]. Otherwise it keeps its data, and [ClusterKit.Warnings] says so.
//
// After each start, it is also called for every partition that this node does not hold. That
// covers partitions that left while the node was down, and deletions that a crash interrupted.
// So the hook must succeed if there are no data. If it returns an error or panics, the error is
// logged and all release hooks are called again, after a delay that doubles up to 30 seconds.
//
// The hook must finish its work before it returns. It never runs at the same time as a hook of
// [ClusterKit.HandlePartitionChange] for the same partition. Partitions do not wait for each other.
//
// The context ends when the node stops, and when the data may be needed again. The hook should
// then return soon, and may leave a part of the data. If the partition has returned, this node
// does not become its primary before that, and the copy hook runs afterwards. It must copy
// everything, so first delete any record of how much this node has.
//
// With [Options.ManagedReplication], accept data for a new copy only when the copy hook has been
// called for it. A copy that was assigned while this hook ran is replaced, as by
// [ClusterKit.RebuildReplica]. With [Options.ExplicitAcknowledge], stop copying in the background
// when the context of the copy hook ends.
//
// When the node has left the cluster, [ClusterKit.Shutdown] waits up to five seconds for the last
// calls. A node that was removed while it was down gets no calls, because it cannot start.
//
// Add hooks before [ClusterKit.Start]. HandlePartitionRelease panics afterwards, and if the hook
// is nil.
func (ck *ClusterKit) HandlePartitionRelease(hook func(ctx context.Context, partitionID string) error) {
	if hook == nil {
		panic("clusterkit: HandlePartitionRelease: the hook is nil")
	}
	ck.hooks.AddRelease(hook)
}

// lastReleases limits how long a node that has left waits for its release hooks before it stops.
const lastReleases = 5 * time.Second

// awaitLastReleases lets a node that has left delete its partitions. No later start can do it.
func (ck *ClusterKit) awaitLastReleases(ctx context.Context) {
	if !ck.life.HasLeft() {
		return
	}
	timeout := lastReleases
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline)/2) // the stop needs time too
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	ck.hooks.AwaitReleases(ctx)
}

// rebuild replaces a copy on this node. It tries once.
func (ck *ClusterKit) rebuild(ctx context.Context, p *Partition, c Member) error {
	return ck.RebuildReplica(ctx, RebuildReplicaRequest{Partition: p.Index, Epoch: p.Epoch, Member: c})
}
