package controller

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/voters"
)

// resignAgain is the pause after a failed transfer of the Raft leadership. Raft commits nothing
// during an attempt, so attempts without a pause would let the leases expire.
const resignAgain = 3 * time.Second

// resignDrained transfers the Raft leadership of this draining node to a voter that stays.
func (p *planner) resignDrained(ctx context.Context, servers []voters.Server) error {
	// A node with bad links would hand the leadership back.
	followers := p.Leadership.Links.State().Followers()
	successors := slices.DeleteFunc(voters.Successors(servers), func(id raft.ServerID) bool {
		return slices.Contains(followers, raftnode.NodeIDOf(string(id)))
	})
	successors = Healthiest(successors, p.Degraded.Set())
	if len(successors) == 0 || p.Clock.Now() < p.nextResignation {
		return nil
	}
	successor := successors[p.Leadership.Choose(len(successors))]
	p.Log.Info("this node is draining, transferring the Raft leadership", "to", successor)
	err := p.Leadership.TransferTo(ctx, p.AddressBook, successor)
	p.nextResignation = p.Clock.Now() + resignAgain
	return err
}
