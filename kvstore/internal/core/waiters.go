package core

import (
	"github.com/skshohagmiah/clusterkit/internal/base/connlimit"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
)

// MaxWaiters returns how many clients may be blocked on this node at once. Those in commands such
// as BLPOP and those that wait for a lock count together.
//
// For each such client, this node has a call open to the primary of the key. All these calls share
// one connection. But a primary of release 0.3.0 or earlier needs a connection for each, and its
// port accepts only a limited number. So the limit is lower while the cluster may have such a node.
func (c *Core) MaxWaiters() int {
	if m := c.Cluster.Map(); m == nil || m.Protocol < protocol.SharedCalls {
		return connlimit.PerPort() * 3 / 4
	}
	return c.maxWaiters
}
