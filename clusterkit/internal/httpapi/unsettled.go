package httpapi

import (
	"fmt"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/voters"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// whyUnready names a node that counts as up, but is silent or holds no lease. It returns "" if there
// is none. reports are those of a survey, by node ID.
func whyUnready(m *topology.Map, reports map[string]healthAnswer) string {
	for _, n := range m.Nodes {
		report, answered := reports[n.ID]
		switch {
		case !n.Alive:
		case !answered:
			return n.ID + " does not answer"
		case !report.HoldsLease:
			return n.ID + " holds no lease"
		}
	}
	return ""
}

// whyUnsettled returns a reason to expect moves that the map does not show yet, or "".
func whyUnsettled(m *topology.Map, reports map[string]healthAnswer) string {
	if unready := whyUnready(m, reports); unready != "" {
		return unready
	}
	held, err := heldByPause(m)
	switch {
	case err != nil:
		return err.Error()
	case held > 0:
		return fmt.Sprintf("moves are paused, and %d of %d partitions have to move after kvctl migration resume", held, len(m.Partitions))
	default:
		return ""
	}
}

// whyNotStop returns a reason why Raft still needs the draining nodes, or has no vote to spare.
// It returns "" if there is none.
func (a *API) whyNotStop(m *topology.Map) string {
	leader, _ := a.node.LeaderNode()
	return voters.Majority(m, a.addressBook.Voters(), leader).WhyNotStop()
}

// heldByPause counts the partitions whose plan changes when moves are resumed. It assumes that
// nodes that are down stay down.
func heldByPause(m *topology.Map) (int, error) {
	if !m.Paused {
		return 0, nil
	}
	resumed, _ := state.Apply(state.Pause{}, m, 0)
	changes, err := state.Replan(resumed, state.Placeable(resumed, state.Attendance{}))
	if err != nil {
		return 0, fmt.Errorf("plan: %w", err)
	}
	return len(changes), nil
}
