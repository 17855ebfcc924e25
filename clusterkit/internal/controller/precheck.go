package controller

import (
	"context"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/joining"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/voters"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// precheck returns why the leader does not propose a command now, or nil if it does.
//
// With DropCopies, a node that returns is registered only when the leader knows which
// other nodes are up. Otherwise its copies could be dropped in favour of those of a
// node that is gone too, or be kept although another node continues as the primary.
//
// A node is not removed while its vote is needed. A removed node stops when it learns
// about its removal, so the leader tells it only after taking its vote.
func (c *Controller) precheck(ctx context.Context, proposed state.Command) error {
	m := c.Map()
	if m == nil {
		return fmt.Errorf("%w: the leader has no map yet", fault.ErrNoLeader)
	}
	switch proposed := proposed.(type) {
	case state.Register:
		if proposed.DropCopies && !c.knowsOthers(proposed.Node) {
			return fmt.Errorf("%w: the leader does not know yet which nodes are up", fault.ErrNoLeader)
		}
		id := raft.ServerID(proposed.Node.RaftID)
		if voters.WasRemoved(m, id) && c.AddressBook.Votes(id) {
			return fmt.Errorf("%w: %s was removed, but still has a vote in Raft", fault.ErrNoLeader, proposed.Node.ID)
		}
		return c.checkRegistration(ctx, proposed.Node)
	case state.Versioned:
		return proposed.CheckProtocol(m)
	case state.Remove:
		if n, _ := state.NodeMeant(m, proposed.Node, proposed.RaftID); n != nil {
			return voters.NeedsVote(m, c.AddressBook.Servers(), n.ID)
		}
	}
	return nil
}

// knowsOthers reports whether the leader knows enough to register the node with
// DropCopies. It is false while the leader is still starting.
func (c *Controller) knowsOthers(registering topology.Node) bool {
	sm := c.sessionManager.Load()
	return sm != nil && sm.KnowsOthers(c.Map(), registering)
}

// checkRegistration is checkClaim on the leader. It protects only sessions that were
// renewed in this term, so that a cluster that restarts waits for none.
func (c *Controller) checkRegistration(ctx context.Context, n topology.Node) error {
	holder, sm := joining.Claim{Server: n.RaftID, Process: n.Process}.Holder(c.Map()), c.sessionManager.Load()
	if holder == nil || sm == nil || !sm.HasRenewed(state.Session{Node: holder.ID, Incarnation: holder.Incarnation}) {
		return nil
	}
	return joining.CheckHolder(ctx, c.Ports.Client, holder, true)
}
