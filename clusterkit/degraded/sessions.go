package degraded

import (
	"maps"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// sessions knows since when each node has had its session, by node ID. A write that began earlier
// has waited for an outage, and says nothing about the speed of the node after its restart.
type sessions map[string]session

type session struct {
	incarnation uint64
	// since is when the map last showed the node as down, or first showed this incarnation.
	since time.Time
}

// observe returns the nodes that are down, or have a new session since the last call.
func (s sessions) observe(m *topology.Map) (interrupted []string) {
	for _, n := range m.Nodes {
		if !n.Alive || n.Incarnation != s[n.ID].incarnation {
			s[n.ID] = session{incarnation: n.Incarnation, since: time.Now()}
			interrupted = append(interrupted, n.ID)
		}
	}
	if len(s) > len(m.Nodes) {
		maps.DeleteFunc(s, func(id string, _ session) bool { return m.Node(id) == nil })
	}
	return interrupted
}

// beganWithin reports whether the session of a node is younger than a duration.
func (s sessions) beganWithin(node string, duration time.Duration) bool {
	return time.Since(s[node].since) < duration
}
