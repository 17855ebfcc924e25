package degraded

import (
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
)

// isKnownToAll reports whether all nodes act on a reason. Otherwise some would hand partitions back to
// the degraded node. Releases up to 0.5.0 know only slow disks and slow links.
func isKnownToAll(reason Reason, in Input) bool {
	switch reason {
	case SlowDisk:
		return in.Map.Protocol >= protocol.SlowDisks
	case SlowNetwork:
		return !in.WithoutPings
	default:
		return in.Map.Protocol >= protocol.DegradedNodes
	}
}

// SetForLibrary is [Monitor.Set] for the primaries and in-sync sets that the library itself manages. It is
// empty while a node may run a release up to 0.5.0, in which only the engine avoids degraded nodes.
func (m *Monitor) SetForLibrary(current *topology.Map) Set {
	if current.Protocol < protocol.DegradedNodes {
		return nil
	}
	return m.Set()
}

// AddOlderPeers sets the source of the verdicts about nodes up to release 0.5.0, whose reports have none.
// It must not block.
func (m *Monitor) AddOlderPeers(verdicts func() []Verdict) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.olderPeers = verdicts
}
