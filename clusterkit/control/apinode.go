package control

import (
	"context"
	"fmt"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/joining"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/membership"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/transport"
	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// apiNode is a node as the HTTP handlers see it. They are in another package, and also need some
// private methods. apiNode exports these, so that they do not become part of [Plane].
type apiNode struct{ *Plane }

// These methods complete [httpapi.Node].

func (n apiNode) Nameplate() httpapi.Nameplate   { return n.dialer.Nameplate() }
func (n apiNode) LeaderNode() (id, addr string)  { return n.node.Leader() }
func (n apiNode) OwnCopies() []httpapi.CopyStats { return n.data.OwnCopies() }
func (n apiNode) Intake() *migration.Intake      { return n.data.Intake() }
func (n apiNode) HasCopier() bool                { return n.data.HasStorage() }

// These methods complete [httpapi.Checks].

func (n apiNode) HealthWarnings() []string { return n.healthWarnings() }

func (n apiNode) DegradedReason(nodeID string) string {
	return string(n.health.Degraded.Set().ReasonOf(n.Map(), nodeID))
}

// CheckMembership fails if this node can no longer be part of the cluster.
func (n apiNode) CheckMembership() httpapi.Check {
	err := n.Err()
	return httpapi.Checked("membership", err == nil, fmt.Sprintf("this node is no longer part of the cluster: %v", err))
}

// Readiness returns the separate checks behind [Plane.HoldsLease], and those of the links and the data.
func (n apiNode) Readiness() []httpapi.Check {
	m := n.Map()
	checks := []httpapi.Check{
		httpapi.Checked("running", !n.life.IsStopping() && n.node.Raft() != nil, "this node was not started, or is stopping"),
		n.CheckMembership(),
		httpapi.Checked("map", m != nil, fault.ErrNotReady.Error()),
		httpapi.Checked("session", m != nil && n.node.Joined(m), "this node has no open session: it has not registered yet, or its session expired"),
		httpapi.Checked("lease", n.node.Session.HoldsIn(m), "this node holds no lease: it has not joined yet, or cannot reach the leader"),
		n.health.CheckLinks(m),
	}
	if n.data.AwaitsData() {
		checks = append(checks, n.data.CheckData(m))
	}
	return checks
}

// These methods complete [httpapi.Operator]. Relocate and DryRun convert the public types, which
// package httpapi cannot import.

func (n apiNode) Depart(ctx context.Context) error { return n.membership.Depart(ctx) }

func (n apiNode) AcknowledgeReplica(ctx context.Context, p *topology.Partition, nodeID string) error {
	if !n.acceptsAcknowledgements() {
		return fmt.Errorf("%w: no hook of this application makes the copies, so they complete by themselves", fault.ErrRefused)
	}
	member, isMember := n.Map().CurrentMember(p, nodeID)
	if !isMember {
		return fmt.Errorf("%w: %.64q has no replica of %s: GET /moves lists the migrations", fault.ErrRefused, nodeID, p.ID)
	}
	n.node.Log.Warn("an operator acknowledges a replica", "partition_id", p.ID, "onto", nodeID)
	return n.proposer.Change(ctx, "acknowledge "+p.ID+" on "+nodeID, state.Acknowledge{Partition: p.Index, Member: member})
}

func (n apiNode) Relocate(ctx context.Context, partition int, r state.Relocation) (httpapi.Relocated, error) {
	moved, err := n.Plane.Relocate(ctx, partition, Relocation(r))
	return httpapi.Relocated(moved), err
}

func (n apiNode) DryRun(changes httpapi.Changes) (httpapi.Plan, error) {
	plan, err := n.Plane.DryRun(Changes(changes))
	loads := make([]httpapi.NodeLoad, len(plan.Nodes))
	for i, load := range plan.Nodes {
		loads[i] = httpapi.NodeLoad(load)
	}
	return httpapi.Plan{Rounds: plan.Rounds, Copies: plan.Copies, Nodes: loads}, err
}

// apiGate implements [httpapi.Gate].
type apiGate struct {
	*transport.Gate
	membership *membership.Membership
}

func (g apiGate) AdmitAnywhere(ctx context.Context, req joining.JoinRequest) (joining.JoinResponse, error) {
	return g.membership.Admit(ctx, req)
}

func (g apiGate) HandleAnnouncement(ctx context.Context, req joining.AnnounceRequest) (joining.AnnounceResponse, error) {
	return g.membership.HandleAnnouncement(ctx, req)
}
