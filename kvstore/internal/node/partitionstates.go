package node

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// statesTimeout is how long to wait for another node's partition states.
const statesTimeout = time.Second

// PartitionStates reports for each partition whether it accepts writes, and the
// warnings of all nodes. If noForward is set, it reports only on this node and the
// partitions that it leads. The error is of package api.
func (rt *Router) PartitionStates(ctx context.Context, noForward bool) (api.PartitionStates, error) {
	m := rt.node.cluster.Map()
	if m == nil {
		return api.PartitionStates{}, api.Errorf(api.CodeUnavailable, "this node has no cluster map yet: retry, or use another node")
	}
	led := map[string][]*clusterkit.Partition{}
	for i := range m.Partitions {
		p := &m.Partitions[i]
		led[p.Primary] = append(led[p.Primary], p)
	}
	own := api.PartitionStates{Partitions: rt.node.ledStates(led[rt.node.id])}
	for _, message := range rt.node.Warnings() {
		own.Warnings = append(own.Warnings, api.Warning{Node: rt.node.id, Message: message})
	}
	if noForward {
		return own, nil
	}
	others := make([]api.PartitionStates, len(m.Nodes))
	var wg sync.WaitGroup
	for i, n := range m.Nodes {
		if n.Alive && n.ID != rt.node.id {
			wg.Go(func() {
				defer rt.node.recoverRequest(func(error) {}) // it counts as no answer
				others[i] = rt.forward.partitionStates(ctx, n.IP)
			})
		}
	}
	wg.Wait()
	out := api.PartitionStates{Partitions: make([]api.PartitionState, len(m.Partitions)), Time: rt.node.TimeOfDay().UTC()}
	byID := map[string]api.PartitionState{}
	for _, answer := range slices.Insert(others, 0, own) {
		out.Warnings = append(out.Warnings, answer.Warnings...)
		for _, s := range answer.Partitions {
			byID[s.Partition] = s
		}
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

// ledStates returns the states of the partitions that this node leads according
// to the map.
func (n *Node) ledStates(led []*clusterkit.Partition) []api.PartitionState {
	states := make([]api.PartitionState, len(led))
	for i, p := range led {
		states[i] = api.PartitionState{Partition: p.ID, Primary: n.id, Blocked: n.Blocked(uint32(p.Index))}
	}
	return states
}

// partitionStates asks another node for the states of the partitions that it
// leads, and for its warnings. It returns none if the node does not answer.
func (f *forwarder) partitionStates(ctx context.Context, addr string) api.PartitionStates {
	ctx, cancel := context.WithTimeout(ctx, statesTimeout)
	defer cancel()
	var answer api.PartitionStates
	body, err := f.do(ctx, http.MethodGet, addr, api.PathPartitionStates, nil)
	if err != nil || json.Unmarshal(body, &answer) != nil {
		return api.PartitionStates{}
	}
	return answer
}
