package clusterkit

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/replication"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state"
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
	_, err := ck.changeNode(ctx, "drain", node, drainOf(true))
	return err
}

// Undrain cancels a drain, and the node gets its share of the copies and votes again. The
// node is given as in [ClusterKit.Drain].
func (ck *ClusterKit) Undrain(ctx context.Context, node string) error {
	_, err := ck.changeNode(ctx, "undrain", node, drainOf(false))
	return err
}

func drainOf(drain bool) func(id, raftID string) state.Command {
	return func(id, raftID string) state.Command { return state.Drain{Node: id, RaftID: raftID, Drain: drain} }
}

// SetWeight changes the capacity of a node relative to the others, 1 to 1000. The
// weight is kept when the node restarts.
func (ck *ClusterKit) SetWeight(ctx context.Context, nodeID string, weight int) error {
	return ck.change(ctx, "set the weight of "+nodeID, state.SetWeight{Node: nodeID, Weight: weight})
}

// ended returns why a watch has ended.
func (ck *ClusterKit) ended(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	return ErrStopped
}

// changeNode changes one node and returns its Raft ID. A node given by its ID is the
// one that has the ID in the state machine, even if this node's map does not show it
// yet.
func (ck *ClusterKit) changeNode(ctx context.Context, verb, node string, of func(id, raftID string) state.Command) (string, error) {
	id := raftnode.NodeIDOf(node)
	operation := verb + " " + id
	if id != node {
		return node, ck.change(ctx, operation, of(id, node))
	}
	if err := ck.running(); err != nil {
		return "", fmt.Errorf("%s: %w", operation, err)
	}
	ctx, cancel := bounded(ctx)
	defer cancel()
	stale, tried := error(nil), ""
	for m := range ck.Watch(ctx) {
		raftID := raftnode.ServerID(id, "") // which no node has
		if n := m.Node(id); n != nil {
			raftID = n.RaftID
		}
		if raftID == tried {
			continue
		}
		tried = raftID
		if stale = ck.change(ctx, operation, of(id, raftID)); !errors.Is(stale, ErrStale) {
			return raftID, stale
		}
	}
	if stale != nil {
		return "", stale
	}
	if ck.Map() == nil {
		return "", fmt.Errorf("%s: %w: this node has no map yet", operation, ErrNoLeader)
	}
	return "", fmt.Errorf("%s: %w: %w", operation, ErrNoLeader, ck.ended(ctx))
}

// SetReplicationFactor changes the number of copies of each partition. Copies are then
// made or deleted. The number of partitions cannot be changed.
func (ck *ClusterKit) SetReplicationFactor(ctx context.Context, factor int) error {
	return ck.change(ctx, "set the replication factor", state.SetReplicationFactor{ReplicationFactor: factor})
}

// SetMinInSync changes how many in-sync copies a partition needs to accept writes, from 1
// to the replication factor. With 1, an acknowledged write may be on one disk only. A higher
// number applies when every partition has that many copies, and is Config.PendingMinInSync
// until then. The call is refused if the nodes are too few, or one runs release 0.1.0.
func (ck *ClusterKit) SetMinInSync(ctx context.Context, copies int) error {
	return ck.change(ctx, "set min-in-sync", state.SetMinInSync{MinInSync: copies})
}

// RaiseEpochs raises the epoch of every partition to at least the given one, and returns when
// all nodes with a session know that. Call it after you have filled a new cluster with the data
// of an old one, so that fencing tokens continue above the old ones. The primaries stay, but
// their running work ends as in a hand-over. The call may be repeated. It is refused above
// [topology.MaxRaisedEpoch].
func (ck *ClusterKit) RaiseEpochs(ctx context.Context, epoch uint64) error {
	ctx, cancel := bounded(ctx)
	defer cancel()
	if err := ck.change(ctx, "raise epochs", state.RaiseEpochs{Min: epoch}); err != nil {
		return err
	}
	var raised uint64 // the version of the first map here that shows it
	if err := ck.await(ctx, func() bool {
		if m := ck.Map(); raised == 0 && m != nil && !slices.ContainsFunc(m.Partitions, func(p Partition) bool { return p.Epoch < epoch }) {
			raised = m.Version
		}
		return raised != 0 && ck.minMapVersion() >= raised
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
	ck.log.Warn("an operator accepts data loss", "partition", partition, "epoch", epoch, "onto", nodeID)
	return ck.change(ctx, fmt.Sprintf("force partition %d onto %s", partition, nodeID), state.AcceptDataLoss{Partition: partition, Epoch: epoch, Node: nodeID})
}

func (ck *ClusterKit) change(ctx context.Context, operation string, c state.Command) error {
	// The leader checks this too, unless it runs the older program.
	if c, versioned := c.(state.Versioned); versioned && ck.Map() != nil {
		if err := c.CheckProtocol(ck.Map()); err != nil {
			return fmt.Errorf("%s: %w", operation, err)
		}
	}
	if err := ck.propose(ctx, c); err != nil {
		return fmt.Errorf("%s: %w", operation, err)
	}
	return nil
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
	if err := ck.checkThrottle(key, value); err != nil {
		return fmt.Errorf("set metadata: %w: %w", fault.ErrBadRequest, err)
	}
	return ck.change(ctx, "set metadata", state.SetMetadata{Key: key, Value: value})
}

// SwapMetadata sets an entry if its value is still before, or if it does not exist and before
// is "". Otherwise the error matches [ErrStale].
func (ck *ClusterKit) SwapMetadata(ctx context.Context, key, before, value string) error {
	return ck.change(ctx, "set metadata", state.SetMetadata{Key: key, Value: value, Before: &before})
}

// DeleteMetadata deletes an entry. It succeeds if the entry does not exist.
func (ck *ClusterKit) DeleteMetadata(ctx context.Context, key string) error {
	if err := replication.CheckDeleteMetadata(ck.Map(), key); err != nil {
		return fmt.Errorf("delete metadata: %w", err)
	}
	return ck.change(ctx, "delete metadata", state.SetMetadata{Key: key, Delete: true})
}
