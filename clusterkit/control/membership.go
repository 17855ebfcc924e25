package control

import (
	"context"
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/proposal"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// Drain moves the copies of a node to other nodes, and assigns it no new ones.
func (ck *Plane) Drain(ctx context.Context, node string) error {
	_, err := ck.proposer.ChangeNode(ctx, "drain", node, proposal.DrainOf(true))
	return err
}

// Undrain cancels a drain, and the node gets its share of the copies and votes again.
func (ck *Plane) Undrain(ctx context.Context, node string) error {
	_, err := ck.proposer.ChangeNode(ctx, "undrain", node, proposal.DrainOf(false))
	return err
}

// Remove permanently removes a node.
func (ck *Plane) Remove(ctx context.Context, node string) error {
	return ck.membership.Remove(ctx, node)
}

// Decommission drains a node, waits until it has no copies, and removes it as [Plane.Remove] does.
func (ck *Plane) Decommission(ctx context.Context, node string) error {
	return ck.membership.Decommission(ctx, node)
}

// Leave decommissions this node and stops it.
func (ck *Plane) Leave(ctx context.Context) error {
	if err := ck.membership.Depart(ctx); err != nil {
		return err
	}
	return ck.Shutdown(ctx)
}

// SetWeight changes the capacity of a node relative to the others, 1 to 1000.
func (ck *Plane) SetWeight(ctx context.Context, nodeID string, weight int) error {
	return ck.proposer.Change(ctx, "set the weight of "+nodeID, state.SetWeight{Node: nodeID, Weight: weight})
}

// SetReplicationFactor changes the number of copies of each partition.
func (ck *Plane) SetReplicationFactor(ctx context.Context, factor int) error {
	return ck.proposer.Change(ctx, "set the replication factor", state.SetReplicationFactor{ReplicationFactor: factor})
}

// SetMinInSync changes how many in-sync copies a partition needs to accept writes, from 1 to the
// replication factor.
func (ck *Plane) SetMinInSync(ctx context.Context, copies int) error {
	return ck.proposer.Change(ctx, "set min-in-sync", state.SetMinInSync{MinInSync: copies})
}

// RaiseEpochs raises the epoch of every partition to at least the given one, and returns when all nodes
// with a session know that.
func (ck *Plane) RaiseEpochs(ctx context.Context, epoch uint64) error {
	ctx, cancel := proposal.Bounded(ctx)
	defer cancel()
	if err := ck.proposer.Change(ctx, "raise epochs", state.RaiseEpochs{Min: epoch}); err != nil {
		return err
	}
	var raised uint64 // the version of the first map here that shows it
	if err := ck.life.Await(ctx, func() bool {
		if m := ck.Map(); raised == 0 && m != nil && !slices.ContainsFunc(m.Partitions, func(p topology.Partition) bool { return p.Epoch < epoch }) {
			raised = m.Version
		}
		return raised != 0 && ck.node.MinMapVersion() >= raised
	}); err != nil {
		return fmt.Errorf("raise epochs: %w: not all nodes have confirmed it: %w", fault.ErrUnknown, err)
	}
	return nil
}

// AcceptDataLoss forces a partition into service when no complete copy is up.
func (ck *Plane) AcceptDataLoss(ctx context.Context, partition int, epoch uint64, nodeID string) error {
	ck.node.Log.Warn("an operator accepts data loss", "partition", partition, "epoch", epoch, "onto", nodeID)
	return ck.proposer.Change(ctx, fmt.Sprintf("force partition %d onto %s", partition, nodeID), state.AcceptDataLoss{Partition: partition, Epoch: epoch, Node: nodeID})
}

// SetMetadata stores a small entry of the application, which all nodes see in [topology.Map.Metadata].
func (ck *Plane) SetMetadata(ctx context.Context, key, value string) error {
	if !utf8.ValidString(key) || !utf8.ValidString(value) {
		return fmt.Errorf("set metadata: %w: the key or the value is not valid UTF-8: encode it, for example as base64", fault.ErrBadRequest)
	}
	if err := ck.data.CheckSetMetadata(key, value); err != nil {
		return fmt.Errorf("set metadata: %w: %w", fault.ErrBadRequest, err)
	}
	return ck.proposer.Change(ctx, "set metadata", state.SetMetadata{Key: key, Value: value})
}

// SwapMetadata sets an entry if its value is still before, or if it does not exist and before is "".
func (ck *Plane) SwapMetadata(ctx context.Context, key, before, value string) error {
	return ck.proposer.Change(ctx, "set metadata", state.SetMetadata{Key: key, Value: value, Before: &before})
}

// DeleteMetadata deletes an entry.
func (ck *Plane) DeleteMetadata(ctx context.Context, key string) error {
	if err := ck.data.CheckDeleteMetadata(key); err != nil {
		return fmt.Errorf("delete metadata: %w", err)
	}
	return ck.proposer.Change(ctx, "delete metadata", state.SetMetadata{Key: key, Delete: true})
}
