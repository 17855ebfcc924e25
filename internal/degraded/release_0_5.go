package degraded

import "github.com/skshohagmiah/clusterkit/internal/base/protocol"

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

// AddOlderPeers sets the source of the verdicts about nodes up to release 0.5.0, whose reports have none.
// It must not block.
func (m *Monitor) AddOlderPeers(verdicts func() []Verdict) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.olderPeers = verdicts
}
