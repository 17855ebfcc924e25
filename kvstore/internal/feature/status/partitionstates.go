package status

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
)

// statesAnswer is the answer on [kvwire.PathPartitionStates].
type statesAnswer struct {
	api.PartitionStates
	// Refusals are set if a node reports only on itself. The node that collects the reports makes warnings
	// of those whose keys its user may read. They travel apart from the other warnings, which any user may see.
	Refusals []Repeated `json:"refusals,omitempty"`
}

// isFrom reports whether the answer of a node about itself names no other node than n.
func (a statesAnswer) isFrom(n *clusterkit.Node) bool {
	return len(a.Nodes) == 0 || a.Nodes[0].Node == n.ID
}

// keyCheck returns an error if a user may not use the keys with a prefix.
type keyCheck func(role api.Role, database int, prefix []byte) error

// readable returns the refusals whose keys pass the check.
func (check keyCheck) readable(all []Repeated) []Repeated {
	return slices.DeleteFunc(all, func(r Repeated) bool { return check(api.RoleReadOnly, r.Database, r.Key) != nil })
}

var statesEndpoint = route.Forwarding(peer.Endpoint[peer.None, statesAnswer]{
	Method: http.MethodGet,
	Path:   kvwire.PathPartitionStates,
	Answer: peer.JSON[statesAnswer](),
})

// PartitionStates reports the states of all partitions and nodes, and the warnings of the
// cluster and the nodes. If noForward is set, it reports only on this node and the partitions
// that it leads. It does not know the user, and so names no keys. The error is of package api.
func (s *Service) PartitionStates(ctx context.Context, noForward bool) (api.PartitionStates, error) {
	noKeys := func(api.Role, int, []byte) error { return api.ErrForbidden }
	answer, err := s.states(ctx, noForward, noKeys)
	return answer.PartitionStates, err
}

// states is [Service.PartitionStates] with the refusals that repeat, as far as their keys pass the check.
func (s *Service) states(ctx context.Context, noForward bool, check keyCheck) (statesAnswer, error) {
	c := s.core
	m, err := c.Map()
	if err != nil {
		return statesAnswer{}, err
	}
	if noForward {
		own := s.ownStates(ctx, m)
		own.Refusals = check.readable(own.Refusals)
		return own, nil
	}
	survey := peer.Survey[peer.None, statesAnswer]{
		Endpoint: statesEndpoint,
		Local:    func(ctx context.Context, _ peer.None) (statesAnswer, error) { return s.ownStates(ctx, m), nil },
		IsFrom:   statesAnswer.isFrom,
	}
	results := survey.Run(ctx, c.Surveyor(), m.Nodes, peer.None{})
	out := api.PartitionStates{Partitions: make([]api.PartitionState, len(m.Partitions)), Time: c.Engine.TimeOfDay().UTC()}
	byID := map[string]api.PartitionState{}
	for _, result := range results {
		answer := result.Answer
		runs := result.Err == nil || errors.Is(result.Err, api.ErrUnavailable) // it may have no map yet
		node := api.NodeState{Node: result.Node.ID, Answers: runs, Degraded: c.Engine.DegradedReason(m, result.Node.ID)}
		if node.Answers {
			out.Warnings = append(out.Warnings, answer.Warnings...)
			for _, r := range check.readable(answer.Refusals) {
				out.Warnings = append(out.Warnings, api.Warning{Node: node.Node, Message: r.Warning()})
			}
			for _, s := range answer.Partitions {
				// With another map, two nodes may report a partition.
				if _, taken := byID[s.Partition]; !taken || s.Blocked == "" {
					byID[s.Partition] = s
				}
			}
			if len(answer.Nodes) > 0 {
				node.Resources = answer.Nodes[0].Resources
			}
		}
		out.Nodes = append(out.Nodes, node)
	}
	// After a restart, the map may be an old one with other nodes.
	if m.Node(c.ID) == nil {
		out.Warnings = append(out.Warnings, s.ownStates(ctx, m).Warnings...)
	}
	// Raft knows its voters even then.
	if err := c.Cluster.CheckMajority(); err != nil {
		out.Warnings = append(out.Warnings, api.Warning{Node: c.ID, Message: err.Error()})
	}
	slices.SortStableFunc(out.Warnings, func(a, b api.Warning) int { return cmp.Compare(a.Node, b.Node) })
	out.Warnings = append(s.clusterWarnings(), out.Warnings...)
	for i := range m.Partitions {
		p := &m.Partitions[i]
		state, ok := byID[p.ID]
		if !ok {
			state = api.PartitionState{Partition: p.ID, Primary: p.Primary, Blocked: peer.SilentPrimary(m, p)}
		}
		out.Partitions[i] = state
	}
	return statesAnswer{PartitionStates: out}, nil
}

// clusterWarnings returns the problems of the whole cluster. Only the node that collects the states
// adds them, so that each appears once.
func (s *Service) clusterWarnings() (warnings []api.Warning) {
	for _, message := range s.core.Cluster.ClusterWarnings() {
		warnings = append(warnings, api.Warning{Node: s.core.ID, Message: message, Cluster: true})
	}
	return warnings
}

// ownStates reports on this node, and on the partitions that it leads according to the map.
func (s *Service) ownStates(ctx context.Context, m *clusterkit.Map) statesAnswer {
	report := s.report(ctx, m)
	own := api.PartitionStates{Partitions: report.Partitions, Nodes: []api.NodeState{{Node: s.core.ID, Answers: true, Resources: &report.Resources}}}
	messages := s.core.Engine.Warnings()
	if low := DiskWarning(report.Resources.Disk); low != "" && !s.core.Engine.DiskFull() { // the engine warns of a full disk
		messages = append(messages, low)
	}
	for _, message := range messages {
		own.Warnings = append(own.Warnings, api.Warning{Node: s.core.ID, Message: message})
	}
	return statesAnswer{PartitionStates: own, Refusals: s.refusals.Repeating()}
}
