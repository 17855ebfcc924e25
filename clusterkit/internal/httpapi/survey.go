package httpapi

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/placement"
	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// The map does not show whether a node answers, what it warns of, or why its hooks wait. A survey
// asks the nodes for that. It adds no route, because an application may already use any free path.

// surveyAnswer is what the nodes report. It has the fields of the store's GET /v1/partitions, so
// kvctl and the console read both in the same way.
type surveyAnswer struct {
	Partitions []partitionState `json:"partitions"`
	Nodes      []nodeState      `json:"nodes"`
	// Warnings are those of the cluster, and then those of all nodes that answered.
	Warnings []warning `json:"warnings,omitempty"`
	// Unready names a node that counts as up, but is silent or holds no lease. It may be "".
	Unready string `json:"unready,omitempty"`
	// Unsettled is a reason to expect moves that the map does not show yet, or else a reason why
	// the stop of a node would cost the Raft majority. It may be "".
	Unsettled string `json:"unsettled,omitempty"`
}

type partitionState struct {
	Partition string `json:"partition"`
	Primary   string `json:"primary"`
	// Blocked is the reason why the partition is not served, or "" if it is.
	Blocked string `json:"blocked,omitempty"`
}

type nodeState struct {
	Node    string `json:"node"`
	Answers bool   `json:"answers"`
	// Degraded is the reason why the node is degraded, or "".
	Degraded string `json:"degraded,omitempty"`
}

type warning struct {
	Node    string `json:"node"`
	Message string `json:"message"`
	// Cluster is true if the problem concerns the whole cluster, and not Node in particular.
	Cluster bool `json:"cluster,omitempty"`
}

// survey asks all nodes of the map.
func (a *API) survey(ctx context.Context, m *topology.Map) *surveyAnswer {
	var s surveyAnswer
	ofCluster := a.checks.ClusterWarnings()
	for _, message := range ofCluster {
		s.Warnings = append(s.Warnings, warning{Node: a.nodeID, Message: message, Cluster: true})
	}
	if err := a.node.CheckMajority(); err != nil {
		s.Warnings = append(s.Warnings, warning{Node: a.nodeID, Message: err.Error()})
	}
	reports := map[string]healthAnswer{}
	for _, result := range a.healthOf(ctx, m.Nodes) {
		id := result.Node.ID
		s.Nodes = append(s.Nodes, nodeState{Node: id, Answers: result.Err == nil, Degraded: a.checks.DegradedReason(id)})
		if result.Err != nil {
			continue
		}
		reports[id] = result.Answer
		for _, message := range result.Answer.Warnings {
			if !slices.Contains(ofCluster, message) {
				s.Warnings = append(s.Warnings, warning{Node: id, Message: message})
			}
		}
	}
	for i := range m.Partitions {
		p := &m.Partitions[i]
		s.Partitions = append(s.Partitions, partitionState{Partition: p.ID, Primary: p.Primary, Blocked: whyBlocked(m, p, reports)})
	}
	s.Unready = whyUnready(m, reports)
	s.Unsettled = cmp.Or(whyUnsettled(m, reports), a.whyNotStop(m))
	return &s
}

// whyBlocked returns the reason why a partition is not served, or "". reports are by node ID.
func whyBlocked(m *topology.Map, p *topology.Partition, reports map[string]healthAnswer) string {
	report, answered := reports[p.Primary]
	complete := topology.LiveInSync(m, p)
	needed := max(1, m.Config.MinInSync)
	switch {
	case !answered:
		return peer.SilentPrimary(m, p)
	case !report.HoldsLease:
		return "its primary " + p.Primary + " holds no lease"
	case complete < needed:
		return fmt.Sprintf("it needs %d in-sync replicas on live nodes, but has %d", needed, complete)
	default:
		return ""
	}
}

// surveyMoves returns the moves of the map, and the reports of the nodes on the copies that they
// make. The move of such a copy has its source, and the reason for which it waits.
func (a *API) surveyMoves(ctx context.Context, m *topology.Map) movesAnswer {
	moves := m.Moves()
	answer := newMovesAnswer(m, moves)
	copying := map[string][]*topology.Move{} // by node ID
	for i := range moves {
		move := &moves[i]
		if _, assigned := m.CurrentMember(&m.Partitions[move.Index], move.Node); move.Kind == placement.StepCopy && assigned {
			copying[move.Node] = append(copying[move.Node], move)
		}
	}
	// The progress of a rebalance includes the nodes that have all their copies by now.
	hasProgress := a.node.HasCopier() && len(m.PendingCopies()) > 0
	idle := func(n topology.Node) bool { return !hasProgress && len(copying[n.ID]) == 0 }
	intakes := map[string]migration.Intake{}
	for _, result := range a.healthOf(ctx, slices.DeleteFunc(slices.Clone(m.Nodes), idle)) {
		if intake := result.Answer.Intake; intake != nil {
			intakes[result.Node.ID] = *intake
		}
		copies := map[string]CopyStats{} // by partition ID
		for _, c := range result.Answer.Copies {
			copies[c.Partition] = c
		}
		for _, move := range copying[result.Node.ID] {
			c := copies[move.Partition]
			if result.Err != nil {
				c.Waiting = move.Node + " is not responding"
			}
			c.Complete(move)
			if c.Report.Partition != "" {
				answer.Copies = append(answer.Copies, c.Report)
			}
		}
	}
	if hasProgress {
		answer.Rebalance = migration.Overall(m.PendingCopies(), m.Paused, intakes, nil)
	}
	return answer
}

// healthOf returns the report of each node on itself.
func (a *API) healthOf(ctx context.Context, nodes []topology.Node) []peer.Result[healthAnswer] {
	survey := peer.Survey[peer.None, healthAnswer]{
		Endpoint: &HealthEndpoint,
		Local:    func(context.Context, peer.None) (healthAnswer, error) { return a.ownHealth(), nil },
		IsFrom:   func(health healthAnswer, n *topology.Node) bool { return health.Node.RaftID == n.RaftID },
	}
	self := peer.Surveyor{ID: a.nodeID, HoldsLease: a.checks.HoldsLease(), Client: a.client}
	return survey.Run(ctx, self, nodes, peer.None{})
}
