package clusterkit

import (
	"context"
	"fmt"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/admission"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/lease"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/voters"
)

// leaderNode returns the node ID and the Raft address of the leader, or "" if this node
// does not know it.
func (ck *ClusterKit) leaderNode() (id, addr string) {
	r := ck.addressBook.Raft.Load()
	if r == nil {
		return "", ""
	}
	peer, server := r.LeaderWithID()
	_, addr = raftnode.SplitPeerAddr(string(peer))
	return raftnode.NodeIDOf(string(server)), addr
}

// renewAnywhere renews a session with the leader, which may be this node.
func (ck *ClusterKit) renewAnywhere(ctx context.Context, req lease.RenewRequest) (lease.RenewResponse, error) {
	if ck.controller.sessionManager.Load() != nil {
		return ck.controller.renew(ctx, req)
	}
	var resp lease.RenewResponse
	leader, err := ck.proposer.leader()
	if err != nil {
		return resp, err
	}
	ctx, release := whileLeads(ctx, ck.proposer.raft, leader)
	defer release()
	err = ck.net.client.Call(ctx, leader, pathRenew, req, &resp)
	return resp, err
}

// whileLeads returns a context that ends when this node learns about another leader
// than the one at the address. The old leader may be cut off or paused, and a request
// to it would only end with its timeout. The caller must call the returned function.
func whileLeads(ctx context.Context, r *raft.Raft, leader string) (context.Context, func()) {
	ctx, cancel := context.WithCancel(ctx)
	other := func(addr raft.ServerAddress) bool { return addr != "" && string(addr) != leader }
	changes := make(chan raft.Observation, 1)
	observer := raft.NewObserver(changes, false, func(o *raft.Observation) bool {
		change, ok := o.Data.(raft.LeaderObservation)
		return ok && other(change.LeaderAddr)
	})
	r.RegisterObserver(observer)
	if addr, _ := r.LeaderWithID(); other(addr) {
		cancel()
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		select {
		case <-changes:
			cancel()
		case <-ctx.Done():
		}
	})
	return ctx, func() {
		cancel()
		wg.Wait()
		r.DeregisterObserver(observer)
	}
}

// admitAnywhere sends a join request to the leader, which may be this node.
func (ck *ClusterKit) admitAnywhere(ctx context.Context, req admission.JoinRequest) (admission.JoinResponse, error) {
	if ck.dir.Identity().ClusterUUID == "" {
		return admission.JoinResponse{}, ck.founder.asked(req)
	}
	if ck.addressBook.Raft.Load() == nil || ck.stopping.Load() {
		return admission.JoinResponse{}, fmt.Errorf("%w: this node is not running", ErrNoLeader)
	}
	if ck.controller.sessionManager.Load() != nil {
		return ck.controller.admit(ctx, req)
	}
	var resp admission.JoinResponse
	leader, err := ck.proposer.leader()
	if err != nil {
		return resp, err
	}
	err = ck.net.client.Call(ctx, leader, pathJoin, req, &resp)
	return resp, err
}

func (c *controller) renew(ctx context.Context, req lease.RenewRequest) (lease.RenewResponse, error) {
	sm := c.sessionManager.Load()
	if sm == nil {
		return lease.RenewResponse{}, fmt.Errorf("%w: this node is not the leader", ErrNoLeader)
	}
	return sm.Renew(ctx, req)
}

func (c *controller) accept(ctx context.Context, command state.Command) (state.Result, error) {
	if r := c.addressBook.Raft.Load(); r == nil || r.State() != raft.Leader {
		return state.Result{}, fmt.Errorf("%w: this node is not the leader", ErrNoLeader)
	}
	return c.proposer.accept(ctx, command)
}

// precheck returns why the leader does not propose a command now, or nil if it does.
//
// With DropCopies, a node that returns is registered only when the leader knows which
// other nodes are up. Otherwise its copies could be dropped in favour of those of a
// node that is gone too, or be kept although another node continues as the primary.
//
// A node is not removed while its vote is needed. A removed node stops when it learns
// about its removal, so the leader tells it only after taking its vote.
func (c *controller) precheck(ctx context.Context, proposed state.Command) error {
	switch proposed := proposed.(type) {
	case state.Register:
		if c.maySkipProtocol() {
			return fmt.Errorf("%w: the leader has not settled the protocol version yet", ErrNoLeader)
		}
		if proposed.DropCopies && !c.knowsOthers(proposed.Node) {
			return fmt.Errorf("%w: the leader does not know yet which nodes are up", ErrNoLeader)
		}
		id := raft.ServerID(proposed.Node.RaftID)
		if m := c.state.Map(); m != nil && voters.WasRemoved(m, id) && c.addressBook.Votes(id) {
			return fmt.Errorf("%w: %s was removed, but still has a vote in Raft", ErrNoLeader, proposed.Node.ID)
		}
		return c.checkRegistration(ctx, proposed.Node)
	case state.Versioned:
		return proposed.CheckProtocol(c.state.Map())
	case state.Remove:
		m := c.state.Map()
		if n, _ := state.NodeMeant(m, proposed.Node, proposed.RaftID); n != nil {
			return voters.NeedsVote(m, c.addressBook.Servers(), n.ID)
		}
	}
	return nil
}

// knowsOthers reports whether the leader knows enough to register the node with
// DropCopies. It is false while the leader is still starting and may have no map.
func (c *controller) knowsOthers(registering Node) bool {
	sm := c.sessionManager.Load()
	return sm != nil && sm.KnowsOthers(c.state.Map(), registering)
}
