package joining

import (
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// Claim says that a process wants to act as a Raft server. Two processes claim the same
// server if one of them runs on a copy of the other's data directory.
type Claim struct {
	Server  string `json:"server"`
	Process string `json:"process"`
}

// Holder returns the node if another process has the server's open session, and nil otherwise.
func (c Claim) Holder(m *topology.Map) *topology.Node {
	if m == nil {
		return nil
	}
	n := m.Node(raftnode.NodeIDOf(c.Server))
	if n == nil || !n.Alive || n.RaftID != c.Server || n.Process == c.Process {
		return nil
	}
	return n
}
