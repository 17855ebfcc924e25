package clusterkit

import (
	"fmt"
	"net/http"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/status"
)

// probeAnswer is the answer of a probe that succeeds.
type probeAnswer struct {
	Status string `json:"status"`
	NodeID string `json:"node_id"`
	// Checks are there if the request has the parameter verbose.
	Checks []httpapi.Check `json:"checks,omitempty"`
}

// probe answers with the status if no check has failed.
func (a *api) probe(w *httpapi.Responder, r *http.Request, status string, checks []httpapi.Check) error {
	var failed httpapi.FailedProbe
	for _, c := range checks {
		if c.Status == httpapi.CheckFailed {
			failed.Reasons = append(failed.Reasons, c.Name+": "+c.Reason)
		}
	}
	if !r.URL.Query().Has("verbose") {
		checks = nil
	}
	if len(failed.Reasons) > 0 {
		failed.Checks = checks
		return failed
	}
	return w.JSON(http.StatusOK, probeAnswer{status, a.ck.opts.NodeID, checks})
}

func (a *api) health(w *httpapi.Responder, _ *http.Request) error {
	return w.JSON(http.StatusOK, probeAnswer{Status: "ok", NodeID: a.ck.opts.NodeID})
}

// live fails only if the process must be restarted. Problems of other nodes or the network
// do not count.
func (a *api) live(w *httpapi.Responder, r *http.Request) error {
	return a.probe(w, r, "ok", []httpapi.Check{a.ck.checkMembership()})
}

func (a *api) ready(w *httpapi.Responder, r *http.Request) error {
	return a.probe(w, r, "ready", a.ck.readiness())
}

func (ck *ClusterKit) checkMembership() httpapi.Check {
	err := ck.Err()
	return httpapi.Checked("membership", err == nil, fmt.Sprintf("this node is no longer part of the cluster: %v", err))
}

// readiness returns the separate checks behind [ClusterKit.HoldsLease], and that of the links.
func (ck *ClusterKit) readiness() []httpapi.Check {
	m := ck.Map()
	return []httpapi.Check{
		httpapi.Checked("running", !ck.stopping.Load() && ck.addressBook.Raft.Load() != nil, "this node was not started, or is stopping"),
		ck.checkMembership(),
		httpapi.Checked("map", m != nil, ErrNotReady.Error()),
		httpapi.Checked("session", m != nil && ck.joined(m), "this node has no open session: it has not registered yet, or its session expired"),
		httpapi.Checked("lease", ck.session.HoldsIn(m), "this node holds no lease: it has not joined yet, or cannot reach the leader"),
		ck.checkLinks(m),
	}
}

// healthAnswer is this node's view of itself and of the partitions.
type healthAnswer struct {
	// Status is "ok", "degraded" where a partition has no primary or too few
	// copies, or "not_ready" where /readyz fails.
	Status      string                 `json:"status"`
	Node        Node                   `json:"node"`
	Ready       bool                   `json:"ready"`
	HoldsLease  bool                   `json:"holds_lease"`
	Leader      string                 `json:"leader"`
	MapVersion  uint64                 `json:"map_version"`
	ClusterUUID string                 `json:"cluster_uuid"`
	Partitions  *status.PartitionStats `json:"partitions,omitempty"`
	// Copies are those on this node that hooks are called for.
	Copies []status.CopyStats `json:"copies"`
	// Warnings are the problems that an operator should fix. They do not change the status.
	Warnings []string `json:"warnings,omitempty"`
	// Survey is there if the request has the parameter survey.
	Survey *surveyAnswer `json:"survey,omitempty"`
}

func (a *api) healthDetailed(w *httpapi.Responder, r *http.Request) error {
	if r.Header.Get(identifyHeader) != "" {
		return w.JSON(http.StatusOK, a.ck.nameplate())
	}
	health := a.ck.ownHealth()
	if r.URL.Query().Has("survey") {
		m := a.ck.Map()
		if m == nil {
			return a.ck.errNoMap()
		}
		health.Survey = a.ck.survey(r.Context(), m)
	}
	return w.JSON(http.StatusOK, health)
}

func (ck *ClusterKit) ownHealth() healthAnswer {
	health := healthAnswer{Status: "ok", Node: ck.Self(), HoldsLease: ck.HoldsLease(), Copies: ck.ownCopies()}
	health.Leader, _ = ck.leaderNode()
	health.Ready = health.HoldsLease && ck.checkLinks(ck.Map()).Status != httpapi.CheckFailed
	health.Warnings = ck.healthWarnings()
	if m := ck.Map(); m != nil {
		stats := status.Summarize(m)
		health.MapVersion, health.ClusterUUID, health.Partitions = m.Version, m.ClusterUUID, &stats
		if stats.WithoutPrimary > 0 || stats.UnderReplicated > 0 {
			health.Status = "degraded"
		}
	}
	if !health.Ready {
		health.Status = "not_ready"
	}
	return health
}
