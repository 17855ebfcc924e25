package engine

import (
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit"
)

// cutOffAfter is how long a node must be without its lease before it distrusts its map. An election
// of a Raft leader takes less.
const cutOffAfter = 3 * time.Second

// contact tracks whether the node hears from the control plane.
type contact struct {
	// leasedAt is when the node last held its lease. Only the reconcile goroutine uses it.
	leasedAt time.Time
	lost     atomic.Bool
}

func (c *contact) observe(leased bool) {
	if leased {
		c.leasedAt = time.Now()
	}
	c.lost.Store(!c.leasedAt.IsZero() && time.Since(c.leasedAt) > cutOffAfter)
}

// LikelyPrimary returns the node to which clients should turn for a partition, or nil if it has no
// primary. That is the primary in the map, unless the map names this node, which is cut off and
// cannot serve. The other nodes have then probably elected one of the in-sync copies.
func (n *Node) LikelyPrimary(m *clusterkit.Map, p *clusterkit.Partition) *clusterkit.Node {
	if p.Primary != n.self.Node || !n.contact.lost.Load() {
		return m.Node(p.Primary)
	}
	if r := n.Replica(uint32(p.Index)); r != nil {
		for _, id := range r.possibleSuccessors() {
			if other := m.Node(id); other != nil && other.Alive {
				return other
			}
		}
	}
	return m.Node(p.Primary)
}

func (r *Replica) possibleSuccessors() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.sm.PossibleSuccessors()
}
