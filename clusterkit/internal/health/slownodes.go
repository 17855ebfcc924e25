package health

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/degraded"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/controller"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

const (
	// slowElection is how long a candidate waits for votes if it may need that of a slow disk.
	slowElection = 3 * time.Second
	// yieldAgain is the pause after a transfer of the Raft leadership, during which Raft commits nothing.
	yieldAgain = time.Second
)

// AvoidSlowNodes is clusterkit.ClusterKit.AvoidSlowNodes.
func (h *Health) AvoidSlowNodes(ctx context.Context, slow ...string) error {
	h.degradation.slowDisks.Store(new(slices.Clone(slow)))
	r := h.Raft()
	if r == nil {
		return nil
	}
	return h.avoidDegraded(ctx, r)
}

// keepYielding gives up the Raft leadership whenever this node has it and should not.
func (h *Health) keepYielding(ctx context.Context, r *raft.Raft) {
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
			return
		case <-h.degradation.checkLeadership:
		}
		wasLeader := r.State() == raft.Leader
		var err error
		if current := h.Links.State(); wasLeader && current.Role().Follows {
			err = h.yield(ctx, r, controller.Healthiest(current.Successors(), h.Degraded.Set()))
		} else {
			err = h.avoidDegraded(ctx, r)
		}
		if err != nil {
			h.Log.Debug("this node still leads the control plane, although it is degraded", "error", err)
		}
		if wasLeader && (err != nil || h.Links.State().Role().Follows) {
			_ = sleep.For(ctx, yieldAgain)
		}
	}
}

// avoidDegraded transfers the Raft leadership from this node if it is degraded, and a quorum is not.
func (h *Health) avoidDegraded(ctx context.Context, r *raft.Raft) error {
	m := h.Map()
	if m == nil {
		return nil
	}
	set := h.Degraded.Set()
	slowDisks := slices.Concat(set.With(degraded.SlowDisk), h.degradation.reportedDisks())
	avoided := slices.Concat(set.Nodes(), slowDisks)
	fit, majority := fastVoters(m, h.AddressBook.Servers(), slices.Concat(avoided, h.Links.State().Followers()))
	isAvoided := slices.Contains(avoided, h.ID)
	var forVotes time.Duration
	if len(slowDisks) > 0 && !isAvoided && len(fit) <= majority {
		forVotes = slowElection // one more failure, and the fast voters are too few
	}
	if err := h.Leadership.WaitForVotes(r, forVotes); err != nil {
		return err
	}
	if !isAvoided || r.State() != raft.Leader || len(fit) < majority {
		return nil
	}
	// A draining node would hand the leadership back.
	fit = slices.DeleteFunc(fit, func(s raft.Server) bool { return m.Node(raftnode.NodeIDOf(string(s.ID))).Draining })
	if len(fit) == 0 {
		return nil
	}
	to := fit[h.Leadership.Choose(len(fit))]
	return h.Leadership.TransferTo(ctx, h.AddressBook, to.ID)
}

// fastVoters returns the voters that stay up and are not slow, and the size of a majority.
func fastVoters(m *topology.Map, servers []raft.Server, slow []string) (fit []raft.Server, majority int) {
	voters := 0
	for _, s := range servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		n := m.Node(raftnode.NodeIDOf(string(s.ID)))
		if n != nil && n.RaftID == string(s.ID) && n.Alive && !n.Stopping && !slices.Contains(slow, n.ID) {
			fit = append(fit, s)
		}
	}
	return fit, voters/2 + 1
}
