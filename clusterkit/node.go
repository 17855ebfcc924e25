package clusterkit

import (
	"context"
	"fmt"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state"
)

// Map returns the newest map that this node knows, or nil if it has none yet.
func (ck *ClusterKit) Map() *Map { return ck.state.Map() }

// Watch returns a channel that delivers the current map and then newer ones. A slow
// reader gets only the newest map. The channel is closed when the context ends or the
// node stops.
func (ck *ClusterKit) Watch(ctx context.Context) <-chan *Map { return ck.watch.Watch(ctx) }

// HoldsLease reports whether this node holds its lease. Without it, [ClusterKit.IsPrimary]
// is false, and an application with ManagedReplication must confirm its role with the
// other replicas. It takes no lock and costs one reading of the clock. To
// serve a read, get the value first and then check the lease.
func (ck *ClusterKit) HoldsLease() bool { return ck.mayAct(ck.Map()) }

// mayAct reports whether this node may act in the roles that this map gives it.
func (ck *ClusterKit) mayAct(m *Map) bool {
	return !ck.stopping.Load() && ck.fatalErr.Load() == nil && ck.session.HoldsIn(m)
}

// Self returns this node, with the incarnation of its current or next session.
func (ck *ClusterKit) Self() Node {
	n := *ck.self.Load()
	n.Incarnation = ck.session.Incarnation.Load()
	if m := ck.Map(); m != nil {
		n.Alive = ck.joined(m)
		if known := m.Node(n.ID); known != nil {
			n.Weight, n.Draining = known.Weight, known.Draining
		}
	}
	return n
}

// sessionRef returns the last session that this process has opened.
func (ck *ClusterKit) sessionRef() state.Session {
	return state.Session{Node: ck.opts.NodeID, Incarnation: ck.session.Incarnation.Load()}
}

// StoreID identifies the data of the application on this node. It belongs to the data
// directory, so an empty directory gets a new one. With VolatileStore, each ClusterKit
// has a new one.
func (ck *ClusterKit) StoreID() string { return ck.storeID }

// ManagedReplication reports whether the option with this name is set.
func (ck *ClusterKit) ManagedReplication() bool { return ck.opts.ManagedReplication }

// InSyncChange changes the in-sync set of a partition, if the partition still has this
// epoch and version.
type InSyncChange struct {
	Partition int      `json:"partition"`
	Epoch     uint64   `json:"epoch"`
	Version   uint64   `json:"version"`
	InSync    []Member `json:"in_sync"`
	// Branch, if the primary sets it, is added to Partition.Branches. It is ignored before protocol 6.
	Branch *Branch `json:"branch,omitempty"`
}

// ProposeInSync changes the in-sync set of a partition. The new set must consist of
// members and include the primary. Only the primary's own node may add copies, and only
// with ManagedReplication.
//
// The change is conditional on the epoch and version, and may be repeated. If
// ProposeInSync returns nil, the change is committed, and the map of this node may show
// it a moment later. The errors match [ErrStale], [ErrNoLeader] or [ErrUnknown].
func (ck *ClusterKit) ProposeInSync(ctx context.Context, change InSyncChange) error {
	c := state.ChangeInSync{InSyncChange: state.InSyncChange(change)}
	if ck.opts.ManagedReplication {
		c.Proposer = ck.opts.NodeID
	}
	return ck.propose(ctx, c)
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

// Transfer hands the primary role of a partition to another node. Before the call, the
// node From must stop acting as the primary of this epoch permanently. It then repeats
// the call until it sees a higher epoch. If From is this node, IsPrimary is false from
// now on.
//
// If To is no longer in sync or up, another in-sync copy becomes the primary, possibly
// the one on From. The errors are those of [ClusterKit.ProposeInSync].
func (ck *ClusterKit) Transfer(ctx context.Context, req TransferRequest) error {
	if m := ck.Map(); m != nil && req.From == ck.opts.NodeID && req.Partition >= 0 && req.Partition < len(m.Partitions) {
		switch p := &m.Partitions[req.Partition]; {
		case p.Epoch < req.Epoch:
			return fmt.Errorf("%w: this node has seen only epoch %d of %s, not epoch %d", ErrNoLeader, p.Epoch, p.ID, req.Epoch)
		case p.Epoch == req.Epoch && p.Primary == req.From:
			ck.handover.GiveUp(req.Partition, req.Epoch)
			ck.tasks.end(ctx, req.Partition)
		}
	}
	return ck.propose(ctx, state.Transfer{TransferRequest: state.TransferRequest(req)})
}

// RebuildReplicaRequest replaces a damaged copy, if the partition still has this epoch.
type RebuildReplicaRequest struct {
	Partition int    `json:"partition"`
	Epoch     uint64 `json:"epoch"`
	// Member is the damaged copy. If its node is the primary, it must not have acted as
	// the primary in this epoch, or must have permanently stopped.
	Member Member `json:"member"`
}

// RebuildReplica replaces a copy whose data are damaged. The copy leaves the in-sync
// set. Its node sees this in the map, deletes the data and copies them from another
// node. The call fails with [ErrStale] if no other in-sync copy is up, or all are in the
// memory of stopping nodes. It may be repeated. The errors are those of [ClusterKit.ProposeInSync].
func (ck *ClusterKit) RebuildReplica(ctx context.Context, req RebuildReplicaRequest) error {
	return ck.propose(ctx, state.RebuildReplica{RebuildReplicaRequest: state.RebuildReplicaRequest(req)})
}

func (ck *ClusterKit) propose(ctx context.Context, c state.Command) error {
	if err := ck.running(); err != nil {
		return err
	}
	_, err := ck.proposer.propose(ctx, c)
	return err
}

// running returns an error before the start and after the stop.
func (ck *ClusterKit) running() error {
	if ck.stopping.Load() || ck.addressBook.Raft.Load() == nil {
		return fmt.Errorf("%w: %w", ErrNoLeader, ErrStopped)
	}
	return nil
}

// published is called by the state machine after each change of the map.
func (ck *ClusterKit) published(prev, next *Map) {
	ck.metrics.Seen.Observe(prev, next)
	if prev != nil && prev.Config != next.Config && ck.joined(prev) {
		ck.log.Info("the number of copies has changed", "replication_factor", next.Config.ReplicationFactor, "min_in_sync", next.Config.MinInSync)
	}
	if _, live := state.SessionOf(next, ck.opts.NodeID, ck.process); live { // Raft replays older maps
		ck.losses.Observe(prev, next)
	}
	ck.hooks.Observe(prev, next)
	ck.events.observe(next)
	ck.watch.Publish(next)
	ck.api.Changed.Notify()
	ck.ready.Notify()
}

// joined reports whether the map includes the start of this process's current session.
// A session of an earlier process can have the same incarnation if the data directory
// was reset to an earlier state.
func (ck *ClusterKit) joined(m *Map) bool {
	return ck.sessionRef().OpenIn(m) && m.Node(ck.opts.NodeID).Process == ck.process
}

func (ck *ClusterKit) serverID() string {
	return raftnode.ServerID(ck.opts.NodeID, ck.dir.Identity().Store)
}

func (ck *ClusterKit) appliedIndex() uint64 {
	if r := ck.addressBook.Raft.Load(); r != nil {
		return r.AppliedIndex()
	}
	return 0
}

// minMapVersion returns a map version that every node with a session has reached.
func (ck *ClusterKit) minMapVersion() uint64 { return ck.session.MinMapVersion.Load() }

// processTimeout limits the request for the ID of a node's process.
const processTimeout = time.Second

// stillRunning reports whether the node responds, and still runs the same process as in
// n.
func (ck *ClusterKit) stillRunning(ctx context.Context, n *Node) bool {
	ctx, cancel := context.WithTimeout(ctx, processTimeout)
	defer cancel()
	process, err := processAt(ctx, ck.net.client, n.RaftID, n.RaftAddr)
	return err == nil && process == n.Process
}
