package control

import (
	"context"
	"errors"
	"fmt"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/hooks"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/spawned"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// PartitionChange describes a copy of a partition that a hook has to make.
type PartitionChange struct {
	// PartitionID is the ID of the partition, such as "partition-5". Index is its
	// number, here 5.
	PartitionID string
	Index       int
	// Epoch and Version are those of the partition at the time of this call.
	Epoch, Version uint64
	// Reason says why the copy has to be made, as far as this node knows.
	Reason string
	// CopyFrom is a running node that has all the data, preferably the primary. Each
	// call chooses it again. It is nil only when the partition starts empty.
	CopyFrom *topology.Node
	// CopyTo is the node that needs the data. Only this node has to act.
	CopyTo topology.Node
	// Member identifies the copy: its node, its store and its assignment. An
	// application that stores it with the data can tell them from the data of an
	// earlier copy.
	Member topology.Member
	// Attempt counts the calls for this copy, starting with 1.
	Attempt int
}

// OnPartitionChange adds a hook that copies data and cannot report a failure.
func (ck *Plane) OnPartitionChange(hook func(partitionID string, copyFrom *topology.Node, copyTo *topology.Node)) {
	if hook == nil {
		panic("clusterkit: OnPartitionChange: the hook is nil")
	}
	ck.hooks.Include(hook)
	ck.hooks.AddUnchecked(func(_ context.Context, c hooks.Change) error {
		hook(c.PartitionID, c.CopyFrom, &c.CopyTo)
		return nil
	})
}

// HandlePartitionChange adds a hook that copies data and can fail.
func (ck *Plane) HandlePartitionChange(hook func(ctx context.Context, change PartitionChange) error) {
	if hook == nil {
		panic("clusterkit: HandlePartitionChange: the hook is nil")
	}
	ck.hooks.Include(hook)
	ck.hooks.Add(func(ctx context.Context, change hooks.Change) error { return hook(ctx, PartitionChange(change)) })
}

// Detach calls f and waits for it.
func (ck *Plane) Detach(f func()) { spawned.Detach(f) }

// Acknowledge reports that a copy is complete.
func (ck *Plane) Acknowledge(ctx context.Context, change PartitionChange) error {
	if !ck.acceptsAcknowledgements() {
		return fault.Option("ExplicitAcknowledge", "it is not set, and no hook of the application makes the copies: set it, or do not call Acknowledge")
	}
	if c := change.Member; c.Node != ck.opts.NodeID || c.Store != ck.node.StoreID {
		return fmt.Errorf("%w: the copy is not in the current store of this node", fault.ErrStale)
	}
	err := ck.proposer.Submit(ctx, state.Acknowledge{Partition: change.Index, Member: change.Member})
	if err != nil && ck.inSync(change) {
		return nil
	}
	return err
}

// acceptsAcknowledgements is false if the library or the primaries know when a copy is complete.
func (ck *Plane) acceptsAcknowledgements() bool {
	return ck.opts.ExplicitAcknowledge || ck.hooks.HasPlainHooks() && !ck.opts.ManagedReplication && !ck.data.HasStorage()
}

// inSync reports whether the newest map shows the copy in sync.
func (ck *Plane) inSync(change PartitionChange) bool {
	m := ck.mapOf(&topology.Partition{Index: change.Index})
	return m != nil && m.Partitions[change.Index].IsInSync(change.Member)
}

// copied acknowledges a copy on this node whose hooks have returned. It tries
// until the outcome is certain or the context has ended. After Done is closed, it acknowledges
// nothing, because a hook may have given up for that reason.
func (ck *Plane) copied(ctx context.Context, partition int, c topology.Member) {
	for ctx.Err() == nil && ck.Err() == nil {
		_, err := ck.proposer.Propose(ctx, state.Acknowledge{Partition: partition, Member: c})
		if err == nil || errors.Is(err, fault.ErrStale) {
			return
		}
		_ = sleep.For(ctx, wait.MaxRetry)
	}
}

// WhilePrimary calls f for each partition that this node leads, each time in a new goroutine.
func (ck *Plane) WhilePrimary(f func(ctx context.Context, partition *topology.Partition)) {
	if f == nil {
		panic("clusterkit: WhilePrimary: the function is nil")
	}
	ck.jobs.Add(f)
}
