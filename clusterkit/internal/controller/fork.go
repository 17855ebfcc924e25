package controller

import (
	"context"
	"fmt"
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// raiseForkedEpochs begins the epochs of a new fork above those that its original may have used
// after the directories were copied. The leader calls it before it grants any session, so no
// primary of the fork serves in an old epoch.
func (c *Controller) raiseForkedEpochs(ctx context.Context) error {
	m := c.Map()
	if !isNewFork(m) {
		return nil
	}
	used := max(state.HighestEpoch(m), c.Dir.Identity().EpochsAbove)
	epoch := min(used+topology.EpochMargin, topology.MaxRaisedEpoch)
	if _, err := c.Proposer.Apply(ctx, state.RaiseEpochs{Min: epoch}); err != nil {
		return fmt.Errorf("raise the epochs of the fork: %w", err)
	}
	c.Log.Info("the fork begins above the epochs of its original", "epoch", epoch)
	return nil
}

// isNewFork reports whether the cluster is a fork in which no node has registered yet.
func isNewFork(m *topology.Map) bool {
	hasRegistered := func(n topology.Node) bool { return !raftnode.IsErased(n.RaftAddr) }
	return len(m.Nodes) > 0 && !slices.ContainsFunc(m.Nodes, hasRegistered)
}

// amendForked keeps the first registration of a node in a fork from counting as a disk that
// was reset. If directories are copied during a rolling restart, the later ones know
// sessions that the earlier ones lack. No copy of a partition would stay in sync.
func (c *Controller) amendForked(r state.Register) (state.Register, error) {
	if c.sessionManager.Load() == nil {
		return r, fmt.Errorf("%w: the leader has not applied its log yet", fault.ErrNoLeader)
	}
	if last := c.Map().Node(r.Node.ID); last != nil && raftnode.IsErased(last.RaftAddr) {
		r.Known = append(r.Known, last.Process)
	}
	return r, nil
}
