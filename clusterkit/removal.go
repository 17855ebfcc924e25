package clusterkit

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/voters"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/wait"
	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
)

// A removal has two steps. A command takes the node out of the map, and the leader then takes
// it out of Raft's configuration. Until the second step is committed, the other voters may need
// the node's vote. So no method returns success before that, and the node is not told to end.

// removalPoll is how often a removal checks Raft's configuration, which sends no notification.
const removalPoll = 20 * time.Millisecond

// drainEcho is how long a decommission waits to see its drain in the local map before it drains again.
// A simultaneous undrain can hide the drain.
const drainEcho = time.Second

// Remove permanently removes a node. Its data directory can never join again. A running
// node must have no copies. A node that is down is removed with its copies, which are
// immediately made again on other nodes. Remove is refused if the node has the last
// complete copy of a partition. It succeeds if the node was already removed. The node
// is given as in [ClusterKit.Drain].
//
// Remove returns nil when Raft no longer needs the node, so that it can be switched off.
// After [ErrUnknown], keep the node running and repeat the call.
func (ck *ClusterKit) Remove(ctx context.Context, node string) error {
	return ck.whileInCluster(ctx, node, ck.remove)
}

// Decommission drains a node, waits until it has no copies, and removes it as
// [ClusterKit.Remove] does. If the context ends before that, or no leader can be reached, the
// error matches [ErrDraining]. The node then continues to drain and must keep running, and the
// call may be repeated. The node is given as in [ClusterKit.Drain]. With a node ID, the call
// affects only the node that has the ID when the drain starts.
//
// [ClusterKit.Undrain] cancels a decommission, which then fails with [ErrRefused].
func (ck *ClusterKit) Decommission(ctx context.Context, node string) error {
	return ck.whileInCluster(ctx, node, ck.decommission)
}

// Leave decommissions this node and stops it. [ClusterKit.Err] then returns [ErrLeft].
func (ck *ClusterKit) Leave(ctx context.Context) error {
	if err := ck.depart(ctx); err != nil {
		return err
	}
	return ck.Shutdown(ctx)
}

// depart decommissions this node and closes Done, so that the application stops it.
func (ck *ClusterKit) depart(ctx context.Context) error {
	ck.departing.Store(true)
	if err := ck.Decommission(ctx, ck.serverID()); err != nil {
		ck.departing.Store(false)
		return err
	}
	ck.end(ErrLeft)
	return nil
}

// whileInCluster runs a removal until this node leaves the cluster. A node that removes itself
// may never see Raft's last step. The cluster refuses it after that step, which proves the same.
func (ck *ClusterKit) whileInCluster(ctx context.Context, node string, remove func(context.Context, string) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(ck.inCluster, cancel)()
	err := remove(ctx, node)
	ownNames := []string{ck.opts.NodeID, ck.serverID(), raftnode.ServerID(ck.opts.NodeID, "")}
	if slices.Contains(ownNames, node) && errors.Is(ck.Err(), ErrLeft) {
		return nil
	}
	if err != nil && ck.ctx.Err() != nil && !errors.Is(err, ErrStopped) {
		return fmt.Errorf("%w: %w", err, ErrStopped)
	}
	return err
}

func removal(id, raftID string) state.Command { return state.Remove{Node: id, RaftID: raftID} }

// remove takes a node out of the map, and waits until Raft has dropped it too.
func (ck *ClusterKit) remove(ctx context.Context, node string) error {
	raftID, err := ck.changeNode(ctx, "remove", node, removal)
	if err != nil {
		return err
	}
	command := state.Remove{Node: raftnode.NodeIDOf(raftID), RaftID: raftID}
	if err := ck.awaitRaftRemoval(ctx, command); err != nil {
		// The cause is not wrapped, because ErrNoLeader would say that nothing was changed.
		return fmt.Errorf("remove %s: %w: it has left the map, but Raft may still need its vote, so keep it running: %s", node, ErrUnknown, err.Error())
	}
	return nil
}

// awaitRaftRemoval waits until Raft has committed a configuration without the removed node.
func (ck *ClusterKit) awaitRaftRemoval(ctx context.Context, command state.Remove) error {
	ctx, cancel := bounded(ctx)
	defer cancel()
	for ctx.Err() == nil {
		term := ck.proposer.raft.CurrentTerm()
		if !ck.leftConfiguration(command) {
			_ = sleep.For(ctx, removalPoll)
			continue
		}
		// Raft uses a configuration before it is committed. The repeated command changes nothing,
		// but it follows the configuration in the leader's log, and so commits it.
		if err := ck.propose(ctx, command); err != nil {
			return err
		}
		if ck.proposer.raft.CurrentTerm() == term {
			return nil
		}
	}
	return ctx.Err()
}

// leftConfiguration reports whether both the map and the Raft configuration of this node show
// the removal.
func (ck *ClusterKit) leftConfiguration(command state.Remove) bool {
	m := ck.Map()
	if m == nil {
		return false
	}
	removed := command.Servers(m)
	isRemoved := func(s raft.Server) bool { return slices.Contains(removed, string(s.ID)) }
	return len(removed) > 0 && !slices.ContainsFunc(ck.addressBook.Servers(), isRemoved)
}

// mayEnd reports whether a server was removed, and Raft has committed that it has no vote.
// Only the leader can tell.
func (ck *ClusterKit) mayEnd(ctx context.Context, server raft.ServerID) bool {
	m := ck.Map()
	if m == nil || !voters.WasRemoved(m, server) || ck.addressBook.Votes(server) {
		return false
	}
	barrier := func() raft.Future { return ck.proposer.raft.Barrier(enqueueTimeout) }
	return ck.proposer.await(ctx, barrier) == nil && !ck.addressBook.Votes(server)
}

func (ck *ClusterKit) decommission(ctx context.Context, node string) error {
	raftID, err := ck.startDrain(ctx, node)
	// An earlier call may have removed the node. One that joins under its ID now is another.
	gone := errors.Is(err, ErrNoNode) || errors.Is(err, ErrStale) && raftID != ""
	if err != nil && !gone {
		return err
	}
	var obstacle error
	for {
		copies := ck.copiesOn(raftID)
		if copies > 0 && !gone {
			obstacle = fmt.Errorf("it still holds %d copies", copies)
		} else {
			obstacle = ck.remove(ctx, raftID)
			if errors.Is(obstacle, ErrNoLeader) {
				return fmt.Errorf("decommission %s: %w: %w", node, ErrDraining, obstacle)
			}
			if !mayPass(obstacle) {
				return obstacle
			}
		}
		_ = sleep.For(ctx, wait.MaxRetry)
		if ctx.Err() != nil {
			return fmt.Errorf("decommission %s: %s: %w: %w", node, obstacle.Error(), ErrDraining, ctx.Err())
		}
		if !gone && ck.isUndrained(raftID) {
			return fmt.Errorf("decommission %s: %w: it was undrained, and stays in the cluster", raftnode.NodeIDOf(node), ErrRefused)
		}
	}
}

// startDrain drains a node, waits until the local map shows that, and returns the node's Raft ID. From then
// on, a map without the drain means that an operator has cancelled it.
func (ck *ClusterKit) startDrain(ctx context.Context, node string) (string, error) {
	for {
		raftID, err := ck.changeNode(ctx, "decommission", node, drainOf(true))
		if err != nil {
			return raftID, err
		}
		attempt, cancel := context.WithTimeout(ctx, drainEcho)
		err = ck.await(attempt, func() bool { return !ck.isUndrained(raftID) })
		cancel()
		if err == nil {
			return raftID, nil
		}
		if ctx.Err() != nil || !errors.Is(err, context.DeadlineExceeded) {
			return raftID, fmt.Errorf("decommission %s: %w: %w", node, ErrDraining, err)
		}
		node = raftID
	}
}

// isUndrained reports whether the local map has the node with this Raft ID, and no drain of it.
func (ck *ClusterKit) isUndrained(raftID string) bool {
	m := ck.Map()
	if m == nil {
		return false
	}
	n := m.Node(raftnode.NodeIDOf(raftID))
	return n != nil && n.RaftID == raftID && !n.Draining
}

// mayPass reports whether the removal of a drained node can succeed later. It is refused while a
// copy is left that the leader assigned before the drain, or while no other node can vote.
func mayPass(err error) bool {
	if errors.Is(err, ErrNoNode) {
		return false
	}
	return errors.Is(err, ErrRefused) || errors.Is(err, ErrUnknown)
}

// copiesOn returns the number of copies on the node with this Raft ID, by this node's map.
func (ck *ClusterKit) copiesOn(raftID string) int {
	m := ck.Map()
	if m == nil {
		return 0
	}
	n := m.Node(raftnode.NodeIDOf(raftID))
	if n == nil || n.RaftID != raftID {
		return 0
	}
	return state.CopiesOn(m, n.ID)
}
