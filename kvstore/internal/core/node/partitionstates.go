package node

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/status/capacity"
)

// statesTimeout is how long to wait for the report of another node.
const statesTimeout = time.Second

// PartitionStates reports the states of all partitions and nodes, and the warnings of the
// nodes. If noForward is set, it reports only on this node and the partitions that it leads.
// The error is of package api.
func (rt *Router) PartitionStates(ctx context.Context, noForward bool) (api.PartitionStates, error) {
	m := rt.node.cluster.Map()
	if m == nil {
		return api.PartitionStates{}, ErrNoMap(rt.node.cluster)
	}
	if noForward {
		return rt.node.ownStates(ctx, m), nil
	}
	answers := askNodes(ctx, rt, m, func(ctx context.Context, n *clusterkit.Node) *api.PartitionStates {
		if n.ID == rt.node.id {
			return new(rt.node.ownStates(ctx, m))
		}
		return rt.forward.partitionStates(ctx, n)
	})
	out := api.PartitionStates{Partitions: make([]api.PartitionState, len(m.Partitions)), Time: rt.node.TimeOfDay().UTC()}
	byID := map[string]api.PartitionState{}
	for i, answer := range answers {
		node := api.NodeState{Node: m.Nodes[i].ID, Answers: answer != nil}
		if answer != nil {
			out.Warnings = append(out.Warnings, answer.Warnings...)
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
	// After a restart, the map may be an old snapshot with other nodes. Raft knows its voters.
	if err := rt.node.cluster.CheckMajority(); err != nil {
		out.Warnings = append(out.Warnings, api.Warning{Node: rt.node.id, Message: err.Error()})
	}
	slices.SortStableFunc(out.Warnings, func(a, b api.Warning) int { return cmp.Compare(a.Node, b.Node) })
	for i := range m.Partitions {
		p := &m.Partitions[i]
		state, ok := byID[p.ID]
		if !ok {
			state = api.PartitionState{Partition: p.ID, Primary: p.Primary, Blocked: noAnswer(m, p)}
		}
		out.Partitions[i] = state
	}
	return out, nil
}

// noAnswer returns the reason why the primary of a partition reported no state.
func noAnswer(m *clusterkit.Map, p *clusterkit.Partition) string {
	n := m.Node(p.Primary)
	switch {
	case n == nil:
		return "it has no primary: " + p.Reason
	case !n.Alive:
		return "its primary " + n.ID + " is down"
	default:
		return "its primary " + n.ID + " does not answer"
	}
}

// ownStates reports on this node, and on the partitions that it leads according to the map.
func (n *Node) ownStates(ctx context.Context, m *clusterkit.Map) api.PartitionStates {
	report := n.report(ctx, m)
	own := api.PartitionStates{Partitions: report.Partitions, Nodes: []api.NodeState{{Node: n.id, Answers: true, Resources: &report.Resources}}}
	messages := n.Warnings()
	if low := capacity.Warning(report.Resources.Disk); low != "" && !n.DiskFull() { // the engine warns of a full disk
		messages = append(messages, low)
	}
	for _, message := range messages {
		own.Warnings = append(own.Warnings, api.Warning{Node: n.id, Message: message})
	}
	return own
}

// askNodes calls ask for all nodes at once, and returns the results in the order of the map.
// It skips dead nodes, unless this node has no lease: the map may then be outdated.
func askNodes[T any](ctx context.Context, rt *Router, m *clusterkit.Map, ask func(context.Context, *clusterkit.Node) *T) []*T {
	ctx, cancel := context.WithTimeout(ctx, statesTimeout)
	defer cancel()
	answers, outdated := make([]*T, len(m.Nodes)), !rt.node.cluster.HoldsLease()
	var wg sync.WaitGroup
	for i := range m.Nodes {
		if n := &m.Nodes[i]; n.Alive || outdated || n.ID == rt.node.id {
			wg.Go(func() {
				defer rt.node.recoverRequest(func(error) {}) // it counts as no answer
				answers[i] = ask(ctx, n)
			})
		}
	}
	wg.Wait()
	return answers
}

// partitionStates asks another node for its own states. It returns nil if that node does not answer.
func (f *forwarder) partitionStates(ctx context.Context, n *clusterkit.Node) *api.PartitionStates {
	answer := new(api.PartitionStates)
	switch err := f.getJSON(ctx, n.IP, api.PathPartitionStates, answer); {
	case errors.Is(err, api.ErrUnavailable):
		return answer // it runs, but has no map yet
	case err != nil, len(answer.Nodes) > 0 && answer.Nodes[0].Node != n.ID: // another node has its address now
		return nil
	}
	return answer
}

// getJSON sends a GET request to another node, once, and decodes the answer.
func (f *forwarder) getJSON(ctx context.Context, addr, path string, answer any) error {
	body, err := f.do(ctx, http.MethodGet, addr, path, nil)
	if err != nil {
		return err
	}
	return json.Unmarshal(body, answer)
}
