package core

import (
	"github.com/skshohagmiah/clusterkit/internal/base/connlimit"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
)

// MaxWaiters returns how many clients may wait on this node, for elements and for locks together.
//
// A primary of release 0.3.0 or earlier spends a connection of its port on each waiter of another node.
// So the limit is lower while the cluster may have such a node.
func (c *Core) MaxWaiters() int {
	if m := c.Cluster.Map(); m == nil || m.Protocol < protocol.SharedCalls {
		return connlimit.PerPort() * 3 / 4
	}
	return c.maxWaiters
}
