package route

import (
	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// A [message.Permit] lets a node make sure that a write which it has given up on can no longer commit. The
// node revokes all its earlier permits at once. That also hits writes whose callers still wait, but does
// them no harm: they are refused, and the router repeats them with a new permit.

// NewRound gives later permits a new number, and returns the revocation of all earlier ones. That takes
// effect on each node that passes it to [replica.Node.Revoke]. The node must have a map.
func (rt *Router) NewRound() message.Revocation {
	round := rt.round.Add(1)
	m := rt.cluster.Map()
	return message.Revocation{Node: rt.id, Session: sessionOf(m, rt.id), Round: round, MapVersion: m.Version}
}

// newPermit returns the permit for an attempt that goes to a primary now. It is nil if that node runs
// release 0.3.0 or an earlier one, which cannot read permits.
func (rt *Router) newPermit(primary string) *message.Permit {
	m := rt.cluster.Map()
	if n := m.Node(primary); n != nil && n.Protocol < protocol.Permits {
		return nil
	}
	return &message.Permit{Node: rt.id, Session: sessionOf(m, rt.id), Round: rt.round.Load(), PrimarySession: sessionOf(m, primary)}
}

// sessionOf returns the incarnation of a node, or 0 if it has left the cluster.
func sessionOf(m *clusterkit.Map, node string) uint64 {
	if n := m.Node(node); n != nil {
		return n.Incarnation
	}
	return 0
}

// setPermit gives the requests of the next attempt a permit, if they need one.
//
// A node of release 0.3.0 sends none. So during an upgrade, this node gives its own permit to each write
// that such a node has forwarded, once. When this node later revokes its permits, that also ends such a
// write while it waits here, for example for locks.
func (c *call) setPermit(primary string) {
	if c.step != nil || !c.plan.Writes {
		return
	}
	lacksPermit := c.caller.Forwarded && c.request.Permit == nil
	needsOurs := lacksPermit && c.router.cluster.Map().Protocol < protocol.Permits
	if !c.caller.NeedsPermit && !needsOurs {
		return
	}
	permit := c.router.newPermit(primary)
	for request := range c.plan.Requests {
		request.Permit = permit
	}
}
