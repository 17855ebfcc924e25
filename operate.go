package clusterkit

import (
	"context"
)

// Drain moves the copies of a node to other nodes, and assigns it no new ones. It
// returns when the drain is recorded; [ClusterKit.Moves] shows the progress. The node
// stays in the cluster and stays drained, also after restarts, until
// [ClusterKit.Undrain] or [ClusterKit.Remove]. Drain is refused if the other nodes are
// too few for the replication factor.
//
// The node also hands over its vote in Raft, and the Raft leadership. Keep it running until
// "kvctl cluster wait --for balanced" succeeds, or use [ClusterKit.Decommission].
//
// Drain may be repeated, and called on any node. Like those of the methods below, its
// errors match [ErrRefused], [ErrNoLeader] or [ErrUnknown].
//
// The node can be given by its ID or by its [Node.RaftID]. With the RaftID, a late call
// cannot affect a new node that uses the same ID: it fails with [ErrStale].
func (ck *ClusterKit) Drain(ctx context.Context, node string) error {
	return ck.plane().Drain(ctx, node)
}

// Undrain cancels a drain, and the node gets its share of the copies and votes again. The
// node is given as in [ClusterKit.Drain].
func (ck *ClusterKit) Undrain(ctx context.Context, node string) error {
	return ck.plane().Undrain(ctx, node)
}

// Remove permanently removes a node. Its data directory can never join again. A running
// node must have no copies. A node that is down is removed with its copies, which are
// immediately made again on other nodes. Remove is refused if the node has the last
// complete copy of a partition. It succeeds if the node was already removed. The node
// is given as in [ClusterKit.Drain].
//
// Remove returns nil when Raft no longer needs the node, so that it can be switched off.
// After [ErrUnknown], keep the node running and repeat the call.
func (ck *ClusterKit) Remove(ctx context.Context, node string) error {
	return ck.plane().Remove(ctx, node)
}

// Decommission drains a node, waits until it has no copies, and removes it as
// [ClusterKit.Remove] does. If the context ends before that, or no leader can be reached, the
// error matches [ErrDraining]. The node then continues to drain and must keep running, and the
// call may be repeated. The node is given as in [ClusterKit.Drain]. With a node ID, the call
// affects only the node that has the ID when the drain starts.
//
// [ClusterKit.Undrain] cancels a decommission, which then fails with [ErrRefused].
func (ck *ClusterKit) Decommission(ctx context.Context, node string) error {
	return ck.plane().Decommission(ctx, node)
}

// Leave decommissions this node and stops it. [ClusterKit.Err] then returns [ErrLeft].
func (ck *ClusterKit) Leave(ctx context.Context) error { return ck.plane().Leave(ctx) }

// SetWeight changes the capacity of a node relative to the others, 1 to 1000. The
// weight is kept when the node restarts.
func (ck *ClusterKit) SetWeight(ctx context.Context, nodeID string, weight int) error {
	return ck.plane().SetWeight(ctx, nodeID, weight)
}

// SetReplicationFactor changes the number of copies of each partition. Copies are then
// made or deleted. The number of partitions cannot be changed.
func (ck *ClusterKit) SetReplicationFactor(ctx context.Context, factor int) error {
	return ck.plane().SetReplicationFactor(ctx, factor)
}

// SetMinInSync changes how many in-sync copies a partition needs to accept writes, from 1
// to the replication factor. With 1, an acknowledged write may be on one disk only. A higher
// number applies when every partition has that many copies, and is Config.PendingMinInSync
// until then. The call is refused if the nodes are too few.
func (ck *ClusterKit) SetMinInSync(ctx context.Context, copies int) error {
	return ck.plane().SetMinInSync(ctx, copies)
}

// RaiseEpochs raises the epoch of every partition to at least the given one, and returns when
// all nodes with a session know that. Call it after you have filled a new cluster with the data
// of an old one, so that fencing tokens continue above the old ones. The primaries stay, but
// their running work ends as in a hand-over. The call may be repeated. It is refused above
// [topology.MaxRaisedEpoch].
func (ck *ClusterKit) RaiseEpochs(ctx context.Context, epoch uint64) error {
	return ck.plane().RaiseEpochs(ctx, epoch)
}

// AcceptDataLoss forces a partition into service when no complete copy is up. The given
// node becomes the primary with the data that it has, and acknowledged writes may be
// lost. The call is refused while a node with a complete copy is up. The epoch must be
// the current one of the partition. [Partition.Forced] and [Partition.Reason] record
// the data loss.
func (ck *ClusterKit) AcceptDataLoss(ctx context.Context, partition int, epoch uint64, nodeID string) error {
	return ck.plane().AcceptDataLoss(ctx, partition, epoch, nodeID)
}

// SetMetadata stores a small entry of the application, which all nodes see in
// [Map.Metadata]. Use it for settings that all nodes must agree on and that rarely
// change. There can be 256 entries, with keys of up to 128 bytes and values of up to 4
// KiB. Both must be valid UTF-8. The errors match [ErrRefused], [ErrNoLeader] or
// [ErrUnknown].
func (ck *ClusterKit) SetMetadata(ctx context.Context, key, value string) error {
	return ck.plane().SetMetadata(ctx, key, value)
}

// SwapMetadata sets an entry if its value is still before, or if it does not exist and before
// is "". Otherwise the error matches [ErrStale].
func (ck *ClusterKit) SwapMetadata(ctx context.Context, key, before, value string) error {
	return ck.plane().SwapMetadata(ctx, key, before, value)
}

// DeleteMetadata deletes an entry. It succeeds if the entry does not exist.
func (ck *ClusterKit) DeleteMetadata(ctx context.Context, key string) error {
	return ck.plane().DeleteMetadata(ctx, key)
}

// Moves returns the pending moves of the newest map: see [Map.Moves]. For copies on
// this node, Waiting also tells when their hooks fail, wait or run for long, and From is the source in use.
func (ck *ClusterKit) Moves() []Move { return ck.plane().Moves() }

// PauseMoves stops moves of copies and primaries until [ClusterKit.ResumeMoves]. Copies
// of [ClusterKit.CopyPartitions] stop where they are, primaries still fail over, and
// under-replicated partitions are still repaired. The application's own hooks complete their
// copies, unless they pause too: see [topology.CopiesPaused].
func (ck *ClusterKit) PauseMoves(ctx context.Context) error { return ck.plane().PauseMoves(ctx) }

// ResumeMoves ends a pause, if there is one, and plans the placement again.
func (ck *ClusterKit) ResumeMoves(ctx context.Context) error { return ck.plane().ResumeMoves(ctx) }

// CancelMoves pauses all moves and cancels those of the given partitions, or of all
// partitions if none are given. Complete copies stay where they are. Copies in progress
// are given up, unless too few copies would be left. ResumeMoves plans the moves again.
func (ck *ClusterKit) CancelMoves(ctx context.Context, partitions ...int) error {
	return ck.plane().CancelMoves(ctx, partitions...)
}

// DryRun returns the moves that the cluster would make after the given changes, without
// changing anything. It assumes that moves are not paused and that nodes that are down
// return. The errors match [ErrRefused] if the cluster would refuse a change, or
// [ErrNotReady].
func (ck *ClusterKit) DryRun(changes Changes) (Plan, error) { return ck.plane().DryRun(changes) }

// Relocate changes the planned nodes of a partition; [ClusterKit.Moves] shows the
// progress. The number of copies stays the same. The call is refused if the target is
// down, draining or already has a copy, if From has no copy, or if more copies of the
// partition would share a zone. Later plans keep the change if the load is even with
// it.
func (ck *ClusterKit) Relocate(ctx context.Context, partition int, r Relocation) (Relocated, error) {
	return ck.plane().Relocate(ctx, partition, r)
}

// Transfer hands the primary role of a partition to another node. Before the call, the
// node From must stop acting as the primary of this epoch permanently. It then repeats
// the call until it sees a higher epoch. If From is this node, IsPrimary is false from
// now on.
//
// If To is no longer in sync or up, another in-sync copy becomes the primary, possibly
// the one on From. The errors match [ErrStale], [ErrNoLeader] or [ErrUnknown].
func (ck *ClusterKit) Transfer(ctx context.Context, req TransferRequest) error {
	return ck.plane().Transfer(ctx, req)
}

// SlowNodes returns the IDs of the degraded nodes, perhaps with this one: those whose links are much
// worse than the others', that get too little CPU time, or that keep failing. An application with
// Options.ManagedReplication should keep its writes from waiting for them. The result is advice, and
// can differ between nodes for a moment.
func (ck *ClusterKit) SlowNodes() []string { return ck.plane().SlowNodes() }

// Warnings returns the problems of [Options.GetCertificate], each with its fix. Once the node has
// joined, it also returns the options that do not fit the cluster, another cluster that
// expects the node, a disk that hangs, hooks that keep failing or hold up copies, and
// replicas on which its writes fail.
func (ck *ClusterKit) Warnings() []string { return ck.plane().Warnings() }

// CheckMajority returns an error while this node has no lease and reaches no majority of the
// voters. The error matches [ErrNoLeader], and names the voters that answer and those that do not.
// CheckMajority does not block, and needs no map. Its result is up to three seconds old.
func (ck *ClusterKit) CheckMajority() error { return ck.plane().CheckMajority() }

// RebuildReplica replaces a copy whose data are damaged. The copy leaves the in-sync
// set. Its node sees this in the map, deletes the data and copies them from another
// node. The call fails with [ErrStale] if no other in-sync copy is up, or all are in the
// memory of stopping nodes. It may be repeated. The errors match [ErrStale], [ErrNoLeader] or [ErrUnknown].
func (ck *ClusterKit) RebuildReplica(ctx context.Context, req RebuildReplicaRequest) error {
	return ck.plane().RebuildReplica(ctx, req)
}
