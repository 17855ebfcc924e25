package control

import (
	"context"
	"fmt"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// This file has the methods for an application with Options.ManagedReplication.

// InSyncChange changes the in-sync set of a partition, if the partition still has this
// epoch and version.
type InSyncChange struct {
	Partition int               `json:"partition"`
	Epoch     uint64            `json:"epoch"`
	Version   uint64            `json:"version"`
	InSync    []topology.Member `json:"in_sync"`
	// Branch, if the primary sets it, is added to Partition.Branches.
	Branch *topology.Branch `json:"branch,omitempty"`
}

// ProposeInSync changes the in-sync set of a partition. The new set must consist of
// members and include the primary. Only the primary's own node may add copies, and only
// with ManagedReplication.
//
// The change is conditional on the epoch and version, and may be repeated. If
// ProposeInSync returns nil, the change is committed, and the map of this node may show
// it a moment later. The errors match [fault.ErrStale], [fault.ErrNoLeader] or [fault.ErrUnknown].
func (ck *Plane) ProposeInSync(ctx context.Context, change InSyncChange) error {
	c := state.ChangeInSync{InSyncChange: state.InSyncChange(change)}
	if ck.opts.ManagedReplication {
		c.Proposer = ck.opts.NodeID
	}
	return ck.proposer.Submit(ctx, c)
}

// TransferRequest hands the primary role of a partition from one node to another, if
// the partition still has this epoch.
type TransferRequest struct {
	Partition int    `json:"partition"`
	Epoch     uint64 `json:"epoch"`
	// From is the current primary. It must have permanently stopped acting as the
	// primary of this epoch.
	From string `json:"from"`
	To   string `json:"to"`
	// After, if not 0, is an epoch that the next one must exceed, because copies have already
	// seen it.
	After uint64 `json:"after,omitempty"`
}

// Transfer hands the primary role of a partition to another node.
func (ck *Plane) Transfer(ctx context.Context, req TransferRequest) error {
	if m := ck.Map(); m != nil && req.From == ck.opts.NodeID && req.Partition >= 0 && req.Partition < len(m.Partitions) {
		switch p := &m.Partitions[req.Partition]; {
		case p.Epoch < req.Epoch:
			return fmt.Errorf("%w: this node has seen only epoch %d of %s, not epoch %d", fault.ErrNoLeader, p.Epoch, p.ID, req.Epoch)
		case p.Epoch == req.Epoch && p.Primary == req.From:
			ck.resign(ctx, req.Partition, req.Epoch)
		}
	}
	return ck.proposer.Submit(ctx, state.Transfer{TransferRequest: state.TransferRequest(req)})
}

// resign ends the role of this node in an epoch. Where the library decides on handovers, the jobs of
// WhilePrimary end first, so that their last writes still have a primary.
func (ck *Plane) resign(ctx context.Context, partition int, epoch uint64) {
	if !ck.opts.ManagedReplication {
		ck.jobs.End(ctx, partition, epoch)
	}
	ck.handover.GiveUp(partition, epoch)
	ck.jobs.End(ctx, partition, epoch)
	ck.terms.End(ctx, partition, epoch)
}

// RebuildReplicaRequest replaces a damaged copy, if the partition still has this epoch.
type RebuildReplicaRequest struct {
	Partition int    `json:"partition"`
	Epoch     uint64 `json:"epoch"`
	// Member is the damaged copy. If its node is the primary, it must not have acted as
	// the primary in this epoch, or must have permanently stopped.
	Member topology.Member `json:"member"`
}

// RebuildReplica replaces a copy whose data are damaged. The copy leaves the in-sync
// set. Its node sees this in the map, deletes the data and copies them from another
// node. The call fails with [fault.ErrStale] if no other in-sync copy is up, or all are in the
// memory of stopping nodes. It may be repeated. The errors are those of [Plane.ProposeInSync].
func (ck *Plane) RebuildReplica(ctx context.Context, req RebuildReplicaRequest) error {
	return ck.proposer.Submit(ctx, state.RebuildReplica{RebuildReplicaRequest: state.RebuildReplicaRequest(req)})
}

// LeasedMap is for an application with ManagedReplication whose in-sync copies answer reads. It
// returns this node's map if a read lease covers it, and otherwise nil. A copy of this node that is
// in sync there is, at the moment of the call, among the InSync or the Departures of the newest
// map. So if primaries acknowledge no write without both, the copy has every acknowledged write.
//
// To serve a read, get the value first and then call LeasedMap. It takes no lock and costs one
// reading of the clock.
func (ck *Plane) LeasedMap() *topology.Map {
	m := ck.Map()
	if !ck.life.IsActive() || !ck.node.Session.CoversReadsIn(m) {
		return nil
	}
	return m
}

// SlowNodes returns the IDs of the degraded nodes, perhaps with this one: those whose links are much
// worse than the others', that get too little CPU time, or that keep failing.
func (ck *Plane) SlowNodes() []string { return ck.monitor.Set().Nodes() }

// AvoidSlowNodes adapts the control plane to nodes whose disks are slow. An application that
// measures its disks calls it on each node: repeatedly while any is slow, and then once with none.
//
// If this node is slow and the Raft leader, it transfers that role, unless a majority of the
// voters would still wait for a slow disk. If it is not slow, it waits longer for the vote of a
// slow node. The error is the context's, or Raft's if no other node took over.
func (ck *Plane) AvoidSlowNodes(ctx context.Context, slow ...string) error {
	return ck.health.AvoidSlowNodes(ctx, slow...)
}

// ReportDiskUsage records the disk usage of this node in the map. The leader then moves replicas
// from nodes that are low on space to nodes that have reported room for them. Each report is a Raft
// entry, so an application sends one only after a significant change. The errors match
// [fault.ErrRefused], [fault.ErrStale], [fault.ErrNoLeader] or [fault.ErrUnknown].
func (ck *Plane) ReportDiskUsage(ctx context.Context, usage topology.DiskUsage) error {
	usage.Store = ck.node.StoreID
	return ck.proposer.Change(ctx, "report the disk usage", state.ReportDisk{Session: ck.node.SessionRef(), Usage: usage})
}
