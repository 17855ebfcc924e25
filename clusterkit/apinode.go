package clusterkit

import (
	"context"
	"net/http"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/admission"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/status"
)

func newAPI(ck *ClusterKit) *httpapi.API {
	node := apiNode{ck}
	return httpapi.NewAPI(ck.ctx, httpapi.Config{
		NodeID:      ck.opts.NodeID,
		Node:        node,
		Checks:      node,
		Operator:    node,
		Gate:        node,
		AddressBook: ck.addressBook,
		Client:      ck.http,
		Gatherer:    ck.opts.Gatherer,
	})
}

// apiNode is a node as the HTTP handlers see it. They are in another package, and also need some
// private methods. apiNode exports these, so that they do not become part of [ClusterKit].
type apiNode struct{ *ClusterKit }

// These methods complete [httpapi.Node].

func (n apiNode) Nameplate() httpapi.Nameplate  { return n.nameplate() }
func (n apiNode) LeaderNode() (id, addr string) { return n.leaderNode() }
func (n apiNode) OwnCopies() []status.CopyStats { return n.ownCopies() }
func (n apiNode) HasCopier() bool               { return n.copier.Load() != nil }

// These methods complete [httpapi.Checks].

func (n apiNode) CheckMembership() httpapi.Check { return n.checkMembership() }
func (n apiNode) Readiness() []httpapi.Check     { return n.readiness() }
func (n apiNode) HealthWarnings() []string       { return n.healthWarnings() }

func (n apiNode) DegradedReason(nodeID string) string {
	return string(n.degradedNodes().ReasonOf(n.Map(), nodeID))
}

// These methods complete [httpapi.Operator]. Relocate and DryRun convert the public types, which
// package httpapi cannot import.

func (n apiNode) Depart(ctx context.Context) error { return n.depart(ctx) }

func (n apiNode) Relocate(ctx context.Context, partition int, r state.Relocation) (httpapi.Relocated, error) {
	moved, err := n.ClusterKit.Relocate(ctx, partition, Relocation(r))
	return httpapi.Relocated(moved), err
}

func (n apiNode) DryRun(changes httpapi.Changes) (httpapi.Plan, error) {
	plan, err := n.ClusterKit.DryRun(Changes(changes))
	loads := make([]httpapi.NodeLoad, len(plan.Nodes))
	for i, load := range plan.Nodes {
		loads[i] = httpapi.NodeLoad(load)
	}
	return httpapi.Plan{Rounds: plan.Rounds, Copies: plan.Copies, Nodes: loads}, err
}

// These methods implement [httpapi.Gate].

func (n apiNode) Serves(path string, r *http.Request) bool       { return n.serves(path, r) }
func (n apiNode) SpeaksFor(r *http.Request, server string) error { return n.speaksFor(r, server) }

func (n apiNode) AdmitAnywhere(ctx context.Context, req admission.JoinRequest) (admission.JoinResponse, error) {
	return n.admitAnywhere(ctx, req)
}

func (n apiNode) HandleAnnouncement(ctx context.Context, req admission.AnnounceRequest) (admission.AnnounceResponse, error) {
	return n.handleAnnouncement(ctx, req)
}
