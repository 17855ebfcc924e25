package engine

import (
	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/degraded"
)

// recordsBranches reports whether the map can record branches. Releases up to 0.5.0 do not know them.
func recordsBranches(m *clusterkit.Map) bool { return m.Protocol >= protocol.Branches }

// slowDisksOfOlderPeers returns the verdicts that releases up to 0.5.0 send only with their disk reports.
func (n *Node) slowDisksOfOlderPeers() (verdicts []degraded.Verdict) {
	m := n.cluster.Map()
	for _, id := range n.disks.SlowPeers() {
		if m != nil && m.Protocol < protocol.DegradedNodes {
			finding := degraded.Finding{Reason: degraded.SlowDisk, Detail: "the disk of " + id + " is slow"}
			verdicts = append(verdicts, degraded.Verdict{Node: id, Finding: finding})
		}
	}
	return verdicts
}
