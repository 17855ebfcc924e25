package clusterkit

import (
	"context"
	"fmt"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/admission"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state"
)

// holderTimeout is how long the holder of a session has to answer before it counts as silent.
const holderTimeout = 250 * time.Millisecond

// claim returns the claim of this process.
func (ck *ClusterKit) claim() admission.Claim {
	return admission.Claim{Server: ck.serverID(), Process: ck.process}
}

// checkClaim returns an error that matches fault.ErrNodeIDInUse while another process holds
// the session. A node that has not registered cannot judge, because its map may be old.
func (ck *ClusterKit) checkClaim(ctx context.Context, c admission.Claim) error {
	if !ck.registered() {
		return nil
	}
	if holder := c.Holder(ck.Map()); holder != nil {
		return checkHolder(ctx, ck.net.client, holder, ck.HoldsLease())
	}
	return nil
}

// checkRegistration is checkClaim on the leader. It protects only sessions that were
// renewed in this term, so that a cluster that restarts waits for none.
func (c *controller) checkRegistration(ctx context.Context, n Node) error {
	holder, sm := admission.Claim{Server: n.RaftID, Process: n.Process}.Holder(c.state.Map()), c.sessionManager.Load()
	if holder == nil || sm == nil || !sm.HasRenewed(state.Session{Node: holder.ID, Incarnation: holder.Incarnation}) {
		return nil
	}
	return checkHolder(ctx, c.proposer.client, holder, true)
}

// checkHolder returns nil if the process that holds a session is gone: its port is closed,
// or another process answers there. A silent process may still use its lease. It keeps the
// session if hasLeader is true, because the leader will then let the session expire.
func checkHolder(ctx context.Context, client *raftnode.Client, holder *Node, hasLeader bool) error {
	ctx, cancel := context.WithTimeout(ctx, holderTimeout)
	defer cancel()
	process, err := processAt(ctx, client, holder.RaftID, holder.RaftAddr)
	if silent := err != nil && ctx.Err() != nil; process == holder.Process || silent && hasLeader {
		return errRunsTwice(holder.ID, holder.RaftAddr)
	}
	return nil
}

// processAt returns the ID of the process that runs as the server at a Raft address.
func processAt(ctx context.Context, client *raftnode.Client, server, addr string) (process string, err error) {
	err = client.Call(ctx, raftnode.PeerAddr(server, addr), pathProcess, struct{}{}, &process)
	return process, err
}

func errRunsTwice(nodeID, addr string) error {
	return fmt.Errorf("%w: %s already runs at %s with another copy of this DataDir: to move the node, stop that process first; "+
		"to run a second cluster, give the copied directories an identity of their own with \"kvnode fork\" or clusterkit.Fork",
		fault.ErrNodeIDInUse, nodeID, addr)
}
