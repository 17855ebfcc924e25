package route

import (
	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// A [message.Permit] lets a node make sure that a write which it has given up on can no longer commit. The
// node revokes all its earlier permits at once. That also hits writes whose callers still wait, but does
// them no harm: they are refused, and the router repeats them with a new permit.

// NewRound begins to revoke each [message.Permit] that this node has issued so far. A permit carries a
// number, its round. NewRound raises that number for later permits, and returns the revocation of all
// lower ones. A node enforces the revocation once it has passed it to [replica.Node.Revoke]. This node
// must have a cluster map.
func (rt *Router) NewRound() message.Revocation {
	round := rt.round.Add(1)
	m := rt.cluster.Map()
	return message.Revocation{Node: rt.id, Session: sessionOf(m, rt.id), Round: round, MapVersion: m.Version}
}

// newPermit returns the [message.Permit] for an attempt that goes to a primary now. It is nil if that
// node runs release 0.3.0 or an earlier one, which cannot read permits.
func (rt *Router) newPermit(primary string) *message.Permit {
	m := rt.cluster.Map()
	if n := m.Node(primary); n != nil && n.Protocol < protocol.Permits {
		return nil
	}
	return &message.Permit{Node: rt.id, Session: sessionOf(m, rt.id), Round: rt.round.Load(), PrimarySession: sessionOf(m, primary)}
}

// sessionOf returns the number of a node's current session with the cluster, called its incarnation.
// Each start of the node's process opens a new session. It returns 0 if the node has left the cluster.
func sessionOf(m *clusterkit.Map, node string) uint64 {
	if n := m.Node(node); n != nil {
		return n.Incarnation
	}
	return 0
}

// setPermit gives the requests of the next attempt a [message.Permit], if they need one. With it, this
// node can later make sure that a write which it has given up on never commits.
//
// A node of release 0.3.0 sends no permits. So during an upgrade, this node gives a permit of its own to
// each forwarded write that has none, and the write keeps that one for all its attempts. When this node
// later revokes its permits, that also ends such a write while it waits here, for example for locks.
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
