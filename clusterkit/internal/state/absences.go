package state

import (
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// Absences tracks the nodes that are down, during the term of one leader. The zero value is ready
// for use.
type Absences struct {
	byNode map[string]absence
}

// absence is what the leader saw when it first found a node down.
type absence struct {
	since    time.Duration
	draining bool
}

// Awaited records the nodes that are down, and returns the IDs of those that keep their replicas
// for now. The cluster waits for a node until the delay has passed, or until an operator drains it.
func (a *Absences) Awaited(m *topology.Map, now, delay time.Duration) (awaited []string) {
	current := make(map[string]absence)
	for _, n := range m.Nodes {
		if n.Alive {
			continue
		}
		first, known := a.byNode[n.ID]
		if !known {
			first = absence{since: now, draining: n.Draining}
		}
		current[n.ID] = first
		drainedSince := n.Draining && !first.draining
		if now-first.since < delay && !drainedSince {
			awaited = append(awaited, n.ID)
		}
	}
	a.byNode = current
	return awaited
}
