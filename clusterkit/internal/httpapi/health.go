package httpapi

import (
	"net/http"
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// probeAnswer is the answer of a probe that succeeds.
type probeAnswer struct {
	Status string `json:"status"`
	NodeID string `json:"node_id"`
	// Checks are there if the request has the parameter verbose.
	Checks []Check `json:"checks,omitempty"`
}

// probe answers with the status if no check has failed.
func (a *API) probe(w *Responder, r *http.Request, status string, checks []Check) error {
	var failed FailedProbe
	for _, c := range checks {
		if c.Status == CheckFailed {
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
	return w.JSON(http.StatusOK, probeAnswer{status, a.nodeID, checks})
}

func (a *API) health(w *Responder, _ *http.Request) error {
	return w.JSON(http.StatusOK, probeAnswer{Status: "ok", NodeID: a.nodeID})
}

// live fails only if the process must be restarted. Problems of other nodes or the network
// do not count.
func (a *API) live(w *Responder, r *http.Request) error {
	return a.probe(w, r, "ok", []Check{a.checks.CheckMembership()})
}

func (a *API) ready(w *Responder, r *http.Request) error {
	return a.probe(w, r, "ready", a.checks.Readiness())
}

// healthAnswer is this node's view of itself and of the partitions.
type healthAnswer struct {
	// Status is "ok", "degraded" where a partition has no primary or too few
	// copies, or "not_ready" where /readyz fails.
	Status      string          `json:"status"`
	Node        topology.Node   `json:"node"`
	Ready       bool            `json:"ready"`
	HoldsLease  bool            `json:"holds_lease"`
	Leader      string          `json:"leader"`
	MapVersion  uint64          `json:"map_version"`
	ClusterUUID string          `json:"cluster_uuid"`
	Partitions  *PartitionStats `json:"partitions,omitempty"`
	// Copies are those on this node that hooks are called for.
	Copies []CopyStats `json:"copies"`
	// Intake is there during a rebalance, if the library makes the copies.
	Intake *migration.Intake `json:"intake,omitempty"`
	// Warnings are the problems that an operator should fix. They do not change the status.
	Warnings []string `json:"warnings,omitempty"`
	// Survey is there if the request has the parameter survey.
	Survey *surveyAnswer `json:"survey,omitempty"`
}

func (a *API) healthDetailed(w *Responder, r *http.Request) error {
	if r.Header.Get(identifyHeader) != "" {
		return w.JSON(http.StatusOK, a.node.Nameplate())
	}
	health := a.ownHealth()
	if r.URL.Query().Has("survey") {
		m := a.node.Map()
		if m == nil {
			return a.errNoMap()
		}
		health.Survey = a.survey(r.Context(), m)
	}
	return w.JSON(http.StatusOK, health)
}

func (a *API) ownHealth() healthAnswer {
	health := healthAnswer{Status: "ok", Node: a.node.Self(), HoldsLease: a.checks.HoldsLease(), Copies: a.node.OwnCopies()}
	health.Intake = a.node.Intake()
	health.Leader, _ = a.node.LeaderNode()
	health.Ready = health.HoldsLease && !slices.ContainsFunc(a.checks.Readiness(), func(c Check) bool { return c.Status == CheckFailed })
	health.Warnings = a.checks.HealthWarnings()
	if m := a.node.Map(); m != nil {
		stats := Summarize(m)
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
