package clusterkit

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
)

// slowElection is how long a candidate waits for votes if it may need that of a slow node.
const slowElection = 3 * time.Second

// AvoidSlowNodes adapts the control plane to nodes whose disks are slow. An application that
// measures its disks calls it on each node: repeatedly while any is slow, and then once with none.
//
// If this node is slow and the Raft leader, it transfers that role, unless a majority of the
// voters would still wait for a slow disk. If it is not slow, it waits longer for the vote of a
// slow node. The error is the context's, or Raft's if no other node took over.
func (ck *ClusterKit) AvoidSlowNodes(ctx context.Context, slow ...string) error {
	r, m := ck.addressBook.Raft.Load(), ck.Map()
	if r == nil || m == nil {
		return nil
	}
	fit, majority := fastVoters(m, ck.addressBook.Servers(), slices.Concat(slow, ck.links.State().Followers()))
	selfSlow := slices.Contains(slow, ck.opts.NodeID)
	var forVotes time.Duration
	if len(slow) > 0 && !selfSlow && len(fit) <= majority {
		forVotes = slowElection // one more failure, and the fast voters are too few
	}
	if err := ck.leadership.WaitForVotes(r, forVotes); err != nil {
		return err
	}
	if !selfSlow || r.State() != raft.Leader || len(fit) < majority {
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
