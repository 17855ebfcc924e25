package clusterkit

import (
	"context"
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/proposal"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/internal/fault"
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
	_, err := ck.proposer.ChangeNode(ctx, "drain", node, proposal.DrainOf(true))
	return err
}

// Undrain cancels a drain, and the node gets its share of the copies and votes again. The
// node is given as in [ClusterKit.Drain].
func (ck *ClusterKit) Undrain(ctx context.Context, node string) error {
	_, err := ck.proposer.ChangeNode(ctx, "undrain", node, proposal.DrainOf(false))
	return err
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
	return ck.membership.Remove(ctx, node)
}

// Decommission drains a node, waits until it has no copies, and removes it as
// [ClusterKit.Remove] does. If the context ends before that, or no leader can be reached, the
// error matches [ErrDraining]. The node then continues to drain and must keep running, and the
// call may be repeated. The node is given as in [ClusterKit.Drain]. With a node ID, the call
// affects only the node that has the ID when the drain starts.
//
// [ClusterKit.Undrain] cancels a decommission, which then fails with [ErrRefused].
func (ck *ClusterKit) Decommission(ctx context.Context, node string) error {
	return ck.membership.Decommission(ctx, node)
}

// Leave decommissions this node and stops it. [ClusterKit.Err] then returns [ErrLeft].
func (ck *ClusterKit) Leave(ctx context.Context) error {
	if err := ck.membership.Depart(ctx); err != nil {
		return err
	}
	return ck.Shutdown(ctx)
}

// SetWeight changes the capacity of a node relative to the others, 1 to 1000. The
// weight is kept when the node restarts.
func (ck *ClusterKit) SetWeight(ctx context.Context, nodeID string, weight int) error {
	return ck.proposer.Change(ctx, "set the weight of "+nodeID, state.SetWeight{Node: nodeID, Weight: weight})
}

// SetReplicationFactor changes the number of copies of each partition. Copies are then
// made or deleted. The number of partitions cannot be changed.
func (ck *ClusterKit) SetReplicationFactor(ctx context.Context, factor int) error {
	return ck.proposer.Change(ctx, "set the replication factor", state.SetReplicationFactor{ReplicationFactor: factor})
}

// SetMinInSync changes how many in-sync copies a partition needs to accept writes, from 1
// to the replication factor. With 1, an acknowledged write may be on one disk only. A higher
// number applies when every partition has that many copies, and is Config.PendingMinInSync
// until then. The call is refused if the nodes are too few.
func (ck *ClusterKit) SetMinInSync(ctx context.Context, copies int) error {
	return ck.proposer.Change(ctx, "set min-in-sync", state.SetMinInSync{MinInSync: copies})
}

// RaiseEpochs raises the epoch of every partition to at least the given one, and returns when
// all nodes with a session know that. Call it after you have filled a new cluster with the data
// of an old one, so that fencing tokens continue above the old ones. The primaries stay, but
// their running work ends as in a hand-over. The call may be repeated. It is refused above
// [topology.MaxRaisedEpoch].
func (ck *ClusterKit) RaiseEpochs(ctx context.Context, epoch uint64) error {
	ctx, cancel := proposal.Bounded(ctx)
	defer cancel()
	if err := ck.proposer.Change(ctx, "raise epochs", state.RaiseEpochs{Min: epoch}); err != nil {
		return err
	}
	var raised uint64 // the version of the first map here that shows it
	if err := ck.life.Await(ctx, func() bool {
		if m := ck.Map(); raised == 0 && m != nil && !slices.ContainsFunc(m.Partitions, func(p Partition) bool { return p.Epoch < epoch }) {
			raised = m.Version
		}
		return raised != 0 && ck.node.MinMapVersion() >= raised
	}); err != nil {
		return fmt.Errorf("raise epochs: %w: not all nodes have confirmed it: %w", ErrUnknown, err)
	}
	return nil
}

// AcceptDataLoss forces a partition into service when no complete copy is up. The given
// node becomes the primary with the data that it has, and acknowledged writes may be
// lost. The call is refused while a node with a complete copy is up. The epoch must be
// the current one of the partition. [Partition.Forced] and [Partition.Reason] record
// the data loss.
func (ck *ClusterKit) AcceptDataLoss(ctx context.Context, partition int, epoch uint64, nodeID string) error {
	ck.node.Log.Warn("an operator accepts data loss", "partition", partition, "epoch", epoch, "onto", nodeID)
	return ck.proposer.Change(ctx, fmt.Sprintf("force partition %d onto %s", partition, nodeID), state.AcceptDataLoss{Partition: partition, Epoch: epoch, Node: nodeID})
}

// SetMetadata stores a small entry of the application, which all nodes see in
// [Map.Metadata]. Use it for settings that all nodes must agree on and that rarely
// change. There can be 256 entries, with keys of up to 128 bytes and values of up to 4
// KiB. Both must be valid UTF-8. The errors match [ErrRefused], [ErrNoLeader] or
// [ErrUnknown].
func (ck *ClusterKit) SetMetadata(ctx context.Context, key, value string) error {
	if !utf8.ValidString(key) || !utf8.ValidString(value) {
		return fmt.Errorf("set metadata: %w: the key or the value is not valid UTF-8: encode it, for example as base64", fault.ErrBadRequest)
	}
	if err := ck.data.CheckSetMetadata(key, value); err != nil {
		return fmt.Errorf("set metadata: %w: %w", fault.ErrBadRequest, err)
	}
	return ck.proposer.Change(ctx, "set metadata", state.SetMetadata{Key: key, Value: value})
}

// SwapMetadata sets an entry if its value is still before, or if it does not exist and before
// is "". Otherwise the error matches [ErrStale].
func (ck *ClusterKit) SwapMetadata(ctx context.Context, key, before, value string) error {
	return ck.proposer.Change(ctx, "set metadata", state.SetMetadata{Key: key, Value: value, Before: &before})
}

// DeleteMetadata deletes an entry. It succeeds if the entry does not exist.
func (ck *ClusterKit) DeleteMetadata(ctx context.Context, key string) error {
	if err := ck.data.CheckDeleteMetadata(key); err != nil {
		return fmt.Errorf("delete metadata: %w", err)
	}
	return ck.proposer.Change(ctx, "delete metadata", state.SetMetadata{Key: key, Delete: true})
}
