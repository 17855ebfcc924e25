package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/proposal"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/voters"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// A removal has two steps. A command takes the node out of the map, and the leader then takes
// it out of Raft's configuration. Until the second step is committed, the other voters may need
// the node's vote. So no method returns success before that, and the node is not told to end.

// removalPoll is how often a removal checks Raft's configuration, which sends no notification.
const removalPoll = 20 * time.Millisecond

// drainEcho is how long a decommission waits to see its drain in the local map before it drains again.
// A simultaneous undrain can hide the drain.
const drainEcho = time.Second

// Remove is clusterkit.ClusterKit.Remove.
func (ms *Membership) Remove(ctx context.Context, node string) error {
	return ms.whileInCluster(ctx, node, ms.remove)
}

// Decommission is clusterkit.ClusterKit.Decommission.
func (ms *Membership) Decommission(ctx context.Context, node string) error {
	return ms.whileInCluster(ctx, node, ms.decommission)
}

// Depart decommissions this node and closes Done, so that the application stops it.
func (ms *Membership) Depart(ctx context.Context) error {
	ms.departing.Store(true)
	if err := ms.Decommission(ctx, ms.ServerID()); err != nil {
		ms.departing.Store(false)
		return err
	}
	ms.Life.End(fault.ErrLeft)
	return nil
}

// whileInCluster runs a removal until this node leaves the cluster. A node that removes itself
// may never see Raft's last step. The cluster refuses it after that step, which proves the same.
func (ms *Membership) whileInCluster(ctx context.Context, node string, remove func(context.Context, string) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(ms.Life.InCluster(), cancel)()
	err := remove(ctx, node)
	ownNames := []string{ms.ID, ms.ServerID(), state.ServerID(ms.ID, "")}
	if slices.Contains(ownNames, node) && errors.Is(ms.Life.Err(), fault.ErrLeft) {
		return nil
	}
	if err != nil && ms.Life.Running().Err() != nil && !errors.Is(err, fault.ErrStopped) {
		return fmt.Errorf("%w: %w", err, fault.ErrStopped)
	}
	return err
}

func removal(id, raftID string) state.Command { return state.Remove{Node: id, RaftID: raftID} }

// remove takes a node out of the map, and waits until Raft has dropped it too.
func (ms *Membership) remove(ctx context.Context, node string) error {
	raftID, err := ms.Proposer.ChangeNode(ctx, "remove", node, removal)
	if err != nil {
		return err
	}
	command := state.Remove{Node: raftnode.NodeIDOf(raftID), RaftID: raftID}
	if err := ms.awaitRaftRemoval(ctx, command); err != nil {
		// The cause is not wrapped, because ErrNoLeader would say that nothing was changed.
		return fmt.Errorf("remove %s: %w: it has left the map, but Raft may still need its vote, so keep it running: %s", node, fault.ErrUnknown, err.Error())
	}
	return nil
}

// awaitRaftRemoval waits until Raft has committed a configuration without the removed node.
func (ms *Membership) awaitRaftRemoval(ctx context.Context, command state.Remove) error {
	ctx, cancel := proposal.Bounded(ctx)
	defer cancel()
	for ctx.Err() == nil {
		term := ms.Raft().CurrentTerm()
		if !ms.leftConfiguration(command) {
			_ = sleep.For(ctx, removalPoll)
			continue
		}
		// Raft uses a configuration before it is committed. The repeated command changes nothing,
		// but it follows the configuration in the leader's log, and so commits it.
		if err := ms.Proposer.Submit(ctx, command); err != nil {
			return err
		}
		if ms.Raft().CurrentTerm() == term {
			return nil
		}
	}
	return ctx.Err()
}

// leftConfiguration reports whether both the map and the Raft configuration of this node show
// the removal.
func (ms *Membership) leftConfiguration(command state.Remove) bool {
	m := ms.Map()
	if m == nil {
		return false
	}
	removed := command.Servers(m)
	isRemoved := func(s raft.Server) bool { return slices.Contains(removed, string(s.ID)) }
	return len(removed) > 0 && !slices.ContainsFunc(ms.AddressBook.Servers(), isRemoved)
}

// mayEnd reports whether a server was removed, and Raft has committed that it has no vote.
// Only the leader can tell.
func (ms *Membership) mayEnd(ctx context.Context, server raft.ServerID) bool {
	m := ms.Map()
	if m == nil || !voters.WasRemoved(m, server) || ms.AddressBook.Votes(server) {
		return false
	}
	return ms.Proposer.Barrier(ctx) == nil && !ms.AddressBook.Votes(server)
}

func (ms *Membership) decommission(ctx context.Context, node string) error {
	raftID, err := ms.startDrain(ctx, node)
	// An earlier call may have removed the node. One that joins under its ID now is another.
	gone := errors.Is(err, fault.ErrNoNode) || errors.Is(err, fault.ErrStale) && raftID != ""
	if err != nil && !gone {
		return err
	}
	var obstacle error
	for {
		copies := ms.copiesOn(raftID)
		if copies > 0 && !gone {
			obstacle = fmt.Errorf("it still holds %d copies", copies)
		} else {
			obstacle = ms.remove(ctx, raftID)
			if errors.Is(obstacle, fault.ErrNoLeader) {
				return fmt.Errorf("decommission %s: %w: %w", node, fault.ErrDraining, obstacle)
			}
			if !mayPass(obstacle) {
				return obstacle
			}
		}
		_ = sleep.For(ctx, wait.MaxRetry)
		if ctx.Err() != nil {
			return fmt.Errorf("decommission %s: %s: %w: %w", node, obstacle.Error(), fault.ErrDraining, ctx.Err())
		}
		if !gone && ms.isUndrained(raftID) {
			return fmt.Errorf("decommission %s: %w: it was undrained, and stays in the cluster", raftnode.NodeIDOf(node), fault.ErrRefused)
		}
	}
}

// startDrain drains a node, waits until the local map shows that, and returns the node's Raft ID. From then
// on, a map without the drain means that an operator has cancelled it.
func (ms *Membership) startDrain(ctx context.Context, node string) (string, error) {
	for {
		raftID, err := ms.Proposer.ChangeNode(ctx, "decommission", node, proposal.DrainOf(true))
		if err != nil {
			return raftID, err
		}
		attempt, cancel := context.WithTimeout(ctx, drainEcho)
		err = ms.Life.Await(attempt, func() bool { return !ms.isUndrained(raftID) })
		cancel()
		if err == nil {
			return raftID, nil
		}
		if ctx.Err() != nil || !errors.Is(err, context.DeadlineExceeded) {
			return raftID, fmt.Errorf("decommission %s: %w: %w", node, fault.ErrDraining, err)
		}
		node = raftID
	}
}

// isUndrained reports whether the local map has the node with this Raft ID, and no drain of it.
func (ms *Membership) isUndrained(raftID string) bool {
	m := ms.Map()
	if m == nil {
		return false
	}
	n := m.Node(raftnode.NodeIDOf(raftID))
	return n != nil && n.RaftID == raftID && !n.Draining
}

// mayPass reports whether the removal of a drained node can succeed later. It is refused while a
// copy is left that the leader assigned before the drain, or while no other node can vote.
func mayPass(err error) bool {
	if errors.Is(err, fault.ErrNoNode) {
		return false
	}
	return errors.Is(err, fault.ErrRefused) || errors.Is(err, fault.ErrUnknown)
}

// copiesOn returns the number of copies on the node with this Raft ID, by this node's map.
func (ms *Membership) copiesOn(raftID string) int {
	m := ms.Map()
	if m == nil {
		return 0
	}
	n := m.Node(raftnode.NodeIDOf(raftID))
	if n == nil || n.RaftID != raftID {
		return 0
	}
	return state.CopiesOn(m, n.ID)
}
