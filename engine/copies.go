package engine

import (
	"context"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/engine/internal/copies"
	"github.com/skshohagmiah/clusterkit/engine/internal/diskspace"
	"github.com/skshohagmiah/clusterkit/engine/partition"
)

// SnapshotPath is the HTTP path where a node serves snapshots to other nodes.
const SnapshotPath = copies.SnapshotPath

// Migrate creates the replica that a change assigns to this node. Changes for
// other nodes are ignored. Pass it to
// [clusterkit.ClusterKit.HandlePartitionChange]. Migrate returns when the
// primary has added the replica to the in-sync set, or with the context's error.
//
// Snapshots are fetched only during a call of Migrate. Without it, a new replica
// gets only what the primary's log still holds.
func (n *Node) Migrate(ctx context.Context, change clusterkit.PartitionChange) error {
	return n.copies.Migrate(ctx, change)
}

// Copies returns the copies that this node receives, and those that it sends.
func (n *Node) Copies() (received []copies.Copy, sent []copies.Giving) { return n.copies.Status() }

// CopyLimits returns the limits for copies that this node applies now.
func (n *Node) CopyLimits() migration.Settings { return n.copies.Limits() }

// Intake returns what this node has received in the current rebalance.
func (n *Node) Intake() migration.Intake { return n.copies.Intake() }

func newCopies(n *Node, limits func(*clusterkit.Map) migration.Settings) *copies.Manager {
	return copies.New(n.ctx, copies.Options{
		Node:         copyNode{n},
		Storage:      n.storage,
		Self:         n.self,
		Client:       n.client,
		Limits:       limits,
		ReserveBytes: diskspace.CopyReserve,
		Logger:       n.log,
	})
}

// copyNode implements [copies.Node].
type copyNode struct{ node *Node }

func (c copyNode) Map() *clusterkit.Map      { return c.node.cluster.Map() }
func (c copyNode) HoldsLease() bool          { return c.node.cluster.HoldsLease() }
func (c copyNode) Changed() <-chan struct{}  { return c.node.Changed() }
func (c copyNode) Fail(err error)            { c.node.Fail(err) }
func (c copyNode) DiskFull(node string) bool { return c.node.space.RoomOf(node) > ForData }
func (c copyNode) RefusesEntries() bool      { return c.node.space.Room() >= ForDeletions }
func (c copyNode) DiskSlow() bool            { return c.node.DiskSlow() }
func (c copyNode) CanDelete() bool           { return c.node.space.Room() < diskspace.NoRoom }

func (c copyNode) Replica(id uint32) copies.Replica {
	if r := c.node.Replica(id); r != nil {
		return copyReplica{r}
	}
	return nil
}

func (c copyNode) PinLog(id uint32, lsn uint64) (release func()) {
	return c.node.commitLog.log.Pin(id, lsn)
}

// copyReplica implements [copies.Replica].
type copyReplica struct{ replica *Replica }

func (c copyReplica) AfterApplied(f func())            { c.replica.state.AfterApplied(f) }
func (c copyReplica) Settle(ctx context.Context) error { return c.replica.settle(ctx) }
func (c copyReplica) SnapshotFailed()                  { c.replica.do((*partition.Replica).SnapshotFailed) }

func (c copyReplica) Committed() (lsn uint64) {
	c.replica.do(func(sm *partition.Replica) { lsn = sm.Commit() })
	return lsn
}

func (c copyReplica) Behind() (entries uint64) {
	c.replica.do(func(sm *partition.Replica) { entries = sm.Behind() })
	return entries
}

func (c copyReplica) SnapshotLoaded(at partition.Position) {
	c.replica.state.Replaced(at)
	c.replica.do(func(sm *partition.Replica) { sm.SnapshotLoaded(at) })
}
