package replica

import "github.com/skshohagmiah/clusterkit/internal/base/protocol"

// sendsPlaceholders reports whether a snapshot may contain keys whose values are lost. Releases up to
// 0.5.0 reject such a snapshot.
func (n *Node) sendsPlaceholders() bool {
	m := n.cluster.Map()
	return m != nil && m.Protocol >= protocol.Placeholders
}
