package clusterkit

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
	"github.com/skshohagmiah/clusterkit/internal/degraded"
)

const (
	// slowElection is how long a candidate waits for votes if it may need that of a slow disk.
	slowElection = 3 * time.Second
	// yieldAgain is the pause after a transfer of the Raft leadership, during which Raft commits nothing.
	yieldAgain = time.Second
)

// SlowNodes returns the IDs of the degraded nodes, perhaps with this one: those whose links are much
// worse than the others', that get too little CPU time, or that keep failing. An application with
// Options.ManagedReplication should keep its writes from waiting for them. The result is advice, and
// can differ between nodes for a moment.
func (ck *ClusterKit) SlowNodes() []string { return ck.degradedNodes().Nodes() }

// AvoidSlowNodes adapts the control plane to nodes whose disks are slow. An application that
// measures its disks calls it on each node: repeatedly while any is slow, and then once with none.
//
// If this node is slow and the Raft leader, it transfers that role, unless a majority of the
// voters would still wait for a slow disk. If it is not slow, it waits longer for the vote of a
// slow node. The error is the context's, or Raft's if no other node took over.
func (ck *ClusterKit) AvoidSlowNodes(ctx context.Context, slow ...string) error {
	ck.degradation.slowDisks.Store(new(slices.Clone(slow)))
	r := ck.addressBook.Raft.Load()
	if r == nil {
		return nil
	}
	return ck.avoidDegraded(ctx, r)
}

// keepYielding gives up the Raft leadership whenever this node has it and should not.
func (ck *ClusterKit) keepYielding(ctx context.Context, r *raft.Raft) {
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
			return
		case <-ck.degradation.checkLeadership:
		}
		wasLeader := r.State() == raft.Leader
		var err error
		if current := ck.links.State(); wasLeader && current.Role().Follows {
			err = ck.yield(ctx, r, healthiest(current.Successors(), ck.degradedNodes()))
		} else {
			err = ck.avoidDegraded(ctx, r)
		}
		if err != nil {
			ck.log.Debug("this node still leads the control plane, although it is degraded", "error", err)
		}
		if wasLeader && (err != nil || ck.links.State().Role().Follows) {
			_ = sleep.For(ctx, yieldAgain)
		}
	}
}

// healthiest returns the Raft servers whose nodes are not degraded, or all if there is none.
func healthiest[ID ~string](servers []ID, set degraded.Set) []ID {
	healthy := slices.DeleteFunc(slices.Clone(servers), func(server ID) bool { return set.Has(raftnode.NodeIDOf(string(server))) })
	if len(healthy) == 0 {
		return servers
	}
	return healthy
}

// avoidDegraded transfers the Raft leadership from this node if it is degraded, and a quorum is not.
func (ck *ClusterKit) avoidDegraded(ctx context.Context, r *raft.Raft) error {
	m := ck.Map()
	if m == nil {
		return nil
	}
	set := ck.degradedNodes()
	slowDisks := slices.Concat(set.With(degraded.SlowDisk), ck.degradation.reportedDisks())
	avoided := slices.Concat(set.Nodes(), slowDisks)
	fit, majority := fastVoters(m, ck.addressBook.Servers(), slices.Concat(avoided, ck.links.State().Followers()))
	isAvoided := slices.Contains(avoided, ck.opts.NodeID)
	var forVotes time.Duration
	if len(slowDisks) > 0 && !isAvoided && len(fit) <= majority {
		forVotes = slowElection // one more failure, and the fast voters are too few
	}
	if err := ck.leadership.WaitForVotes(r, forVotes); err != nil {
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
	to := fit[ck.leadership.Choose(len(fit))]
	return ck.controller.transferLeadershipTo(ctx, r, to.ID)
}

// fastVoters returns the voters that stay up and are not slow, and the size of a majority.
func fastVoters(m *Map, servers []raft.Server, slow []string) (fit []raft.Server, majority int) {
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
