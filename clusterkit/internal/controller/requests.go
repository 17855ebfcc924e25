package controller

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/joining"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/lease"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/proposal"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/voters"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/httpkit"
)

// Handle adds the control calls that only the Raft leader can answer. On other nodes, their errors
// match ErrNoLeader.
func (c *Controller) Handle(mux *http.ServeMux) {
	mux.Handle(lease.RenewCall.Pattern(), lease.RenewCall.Serve(c.serveRenew))
	mux.Handle(proposal.ProposeCall.Pattern(), proposal.ProposeCall.Serve(c.servePropose))
	mux.Handle(joining.JoinCall.Pattern(), joining.JoinCall.Serve(c.serveJoin))
	mux.Handle(raftnode.ProtocolCall.Pattern(), raftnode.ProtocolCall.Serve(c.serveProtocol))
}

// The errors of these calls travel in their responses, with a code.

func (c *Controller) serveRenew(ctx context.Context, req lease.RenewRequest) (lease.RenewResponse, error) {
	resp, err := c.renew(ctx, req)
	if err != nil {
		resp = lease.RenewResponse{Code: fault.CodeOf(err), Message: err.Error()}
	}
	return resp, nil
}

func (c *Controller) servePropose(ctx context.Context, req proposal.Request) (state.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, raftnode.ProposeTimeout)
	defer cancel()
	verdict, err := c.proposeForPeer(ctx, req.Command)
	if err != nil {
		verdict = state.Result{Code: fault.CodeOf(err), Message: err.Error()}
	}
	return verdict, nil
}

func (c *Controller) serveJoin(ctx context.Context, req joining.JoinRequest) (joining.JoinResponse, error) {
	resp, err := c.admit(ctx, req)
	if err != nil {
		resp = joining.RefusedJoin(err)
	}
	return resp, nil
}

func (c *Controller) serveProtocol(context.Context, peer.None) (int, error) {
	return c.Configured().Protocol, nil
}

// Renew renews a session with the leader, which may be this node.
func (c *Controller) Renew(ctx context.Context, req lease.RenewRequest) (lease.RenewResponse, error) {
	if c.sessionManager.Load() != nil {
		return c.renew(ctx, req)
	}
	leader, err := c.Proposer.LeaderAddr()
	if err != nil {
		return lease.RenewResponse{}, err
	}
	ctx, release := proposal.WhileLeads(ctx, c.Raft(), leader)
	defer release()
	return lease.RenewCall.Call(ctx, c.Ports.Client, leader, req)
}

func (c *Controller) renew(ctx context.Context, req lease.RenewRequest) (lease.RenewResponse, error) {
	sm := c.sessionManager.Load()
	if sm == nil {
		return lease.RenewResponse{}, fmt.Errorf("%w: this node is not the leader", fault.ErrNoLeader)
	}
	return sm.Renew(ctx, req)
}

// Admit sends a join request to the leader, which may be this node.
func (c *Controller) Admit(ctx context.Context, req joining.JoinRequest) (joining.JoinResponse, error) {
	if c.Raft() == nil || c.Life.IsStopping() {
		return joining.JoinResponse{}, fmt.Errorf("%w: this node is not running", fault.ErrNoLeader)
	}
	if c.sessionManager.Load() != nil {
		return c.admit(ctx, req)
	}
	leader, err := c.Proposer.LeaderAddr()
	if err != nil {
		return joining.JoinResponse{}, err
	}
	return joining.JoinCall.Call(ctx, c.Ports.Client, leader, req)
}

// admit accepts the node, on the leader. Raft replicates to it from now on. The call
// may be repeated.
func (c *Controller) admit(ctx context.Context, req joining.JoinRequest) (joining.JoinResponse, error) {
	if c.sessionManager.Load() == nil {
		return joining.JoinResponse{}, fmt.Errorf("%w: this node is not the leader", fault.ErrNoLeader)
	}
	m := c.Map()
	if err := req.Refusal(m); err != nil {
		return joining.JoinResponse{}, err
	}
	admitted := joining.JoinResponse{ClusterUUID: m.ClusterUUID, Protocol: m.Protocol, Config: m.Config, Converted: c.Dir.Converted()}
	id := raft.ServerID(state.ServerID(req.NodeID, req.Store))
	addr := raft.ServerAddress(raftnode.PeerAddr(string(id), req.RaftAddr))
	if slices.ContainsFunc(c.AddressBook.Servers(), func(s raft.Server) bool { return s.ID == id }) {
		// Where it is now, if it has moved since, it announces.
		return admitted, nil
	}
	added := make(chan error, 1)
	if !c.Proposer.Pending.Run(func() { added <- c.Raft().AddNonvoter(id, addr, 0, voters.ChangeTimeout).Error() }) {
		return joining.JoinResponse{}, fmt.Errorf("%w: %w", fault.ErrNoLeader, fault.ErrStopped)
	}
	select {
	case err := <-added:
		if err != nil {
			return joining.JoinResponse{}, proposal.RaftError(err)
		}
		return admitted, nil
	case <-ctx.Done():
		return joining.JoinResponse{}, fmt.Errorf("%w: %w", fault.ErrUnknown, ctx.Err())
	}
}

// proposeForPeer proposes a command of another node, if nodes may send it. All other
// commands come only from the controller.
func (c *Controller) proposeForPeer(ctx context.Context, encoded []byte) (state.Result, error) {
	// The first two bytes are the format and the kind.
	if err := httpkit.CheckJSON(encoded[min(2, len(encoded)):]); err != nil {
		return state.Result{}, fmt.Errorf("%w: the command: %w", fault.ErrBadRequest, err)
	}
	command, err := state.Decode(encoded)
	if err != nil {
		return state.Result{}, fmt.Errorf("%w: %w", fault.ErrBadRequest, err)
	}
	switch c := command.(type) {
	case state.PartitionCommand, state.Batch, state.ReportStorage, state.ResolveMinInSync:
	case state.Drain, state.SetWeight, state.Remove, state.AcceptDataLoss, state.Relocate, state.ReportDisk:
	case state.Pause, state.CancelMoves, state.SetReplicationFactor, state.SetMinInSync, state.RaiseEpochs, state.SetMetadata, state.PrepareStop:
	case state.Register:
		if !raftnode.NodeIDPattern.MatchString(c.Node.ID) || c.Node.Store == "" || c.Node.RaftAddr == "" || !strings.HasPrefix(c.Node.RaftID, state.ServerID(c.Node.ID, "")) {
			return state.Result{}, fmt.Errorf("%w: a registration needs the node's ID, store, Raft ID and address", fault.ErrBadRequest)
		}
	case state.ConfirmDepartures:
		if c.Store == "" {
			return state.Result{}, fmt.Errorf("%w: only the leader can end the departures of all nodes", fault.ErrBadRequest)
		}
	case state.EndSession:
		if c.Term != 0 {
			return state.Result{}, fmt.Errorf("%w: only the leader can end the session of another node", fault.ErrBadRequest)
		}
	default:
		return state.Result{}, fmt.Errorf("%w: a node cannot propose a %T", fault.ErrBadRequest, c)
	}
	return c.accept(ctx, command)
}

func (c *Controller) accept(ctx context.Context, command state.Command) (state.Result, error) {
	if r := c.Raft(); r == nil || r.State() != raft.Leader {
		return state.Result{}, fmt.Errorf("%w: this node is not the leader", fault.ErrNoLeader)
	}
	return c.Proposer.Accept(ctx, command)
}
