package health

import "github.com/skshohagmiah/clusterkit/clusterkit/topology"

// AdviseOnPause warns while rebalancing is paused, because a forgotten pause blocks every later drain and join.
func AdviseOnPause(m *topology.Map) []string {
	if !m.Paused {
		return nil
	}
	return []string{"rebalancing is paused, so drains and new nodes wait; lost replicas are still replaced. To continue, use kvctl migration resume, or ResumeMoves"}
}
