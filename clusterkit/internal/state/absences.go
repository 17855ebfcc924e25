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
//
// The delay is the longest among the nodes, so that it does not depend on which node leads. ownDelay
// is that of the leader. A node that is down counts until its own delay has passed.
func (a *Absences) Awaited(m *topology.Map, now, ownDelay time.Duration) (awaited []string) {
	a.record(m, now)
	delay := ownDelay
	for _, n := range m.Nodes {
		if n.Alive || a.awaits(n, now, n.ReReplicationDelay) {
			delay = max(delay, n.ReReplicationDelay)
		}
	}
	for _, n := range m.Nodes {
		if !n.Alive && a.awaits(n, now, delay) {
			awaited = append(awaited, n.ID)
		}
	}
	return awaited
}

func (a *Absences) record(m *topology.Map, now time.Duration) {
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
	}
	a.byNode = current
}

// awaits reports whether the cluster would still wait for a node that is down, given a delay.
func (a *Absences) awaits(n topology.Node, now, delay time.Duration) bool {
	first := a.byNode[n.ID]
	drainedSince := n.Draining && !first.draining
	return now-first.since < delay && !drainedSince
}
