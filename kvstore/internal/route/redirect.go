package route

import (
	"cmp"
	"fmt"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
)

// This file handles the callers whose requests are not forwarded: see [Reject] and [Redirect].

// redirect returns the error that sends the client to the primary. If that node is down, the error
// makes the call wait for a failover instead.
func (c *call) redirect(primary *clusterkit.Node) error {
	if c.elsewhere == Redirect && !primary.Alive {
		return &peer.NotExecuted{Cause: fmt.Errorf("%s is down, and no other node has taken over", primary.ID)}
	}
	return ErrNotPrimary(primary)
}

// likelyPrimary returns the primary for a Redis Cluster client. If a network partition isolates this node,
// its map still names itself, and the client would wait here in vain. So likelyPrimary then returns the node
// that has probably taken over.
func (c *call) likelyPrimary() *clusterkit.Node {
	if c.route.Replica == nil {
		return c.route.Primary
	}
	likely := c.router.engine.LikelyPrimary(c.router.cluster.Map(), c.route.Partition)
	return cmp.Or(likely, c.route.Primary)
}

// inOneSlot reports whether there are keys, and all are in the same slot of Redis Cluster.
func inOneSlot(keys [][]byte) bool {
	for i := 1; i < len(keys); i++ {
		if clusterkit.Slot(string(keys[i])) != clusterkit.Slot(string(keys[0])) {
			return false
		}
	}
	return len(keys) > 0
}
