package route

import (
	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// A [message.Permit] lets a node make sure that a write which it has given up on can no longer commit. The
// node revokes all its earlier permits at once. That also hits writes whose callers still wait, but does
// them no harm: they are rejected, and the router retries them with a new permit.

// NewRound begins to revoke each [message.Permit] that this node has issued so far. A permit carries a
// number, its round. NewRound raises that number for later permits, and returns the revocation of all
// lower ones. A node enforces the revocation once it has passed it to [replica.Node.Revoke]. This node
// must have a cluster map.
func (rt *Router) NewRound() message.Revocation {
	round := rt.round.Add(1)
	m := rt.cluster.Map()
	return message.Revocation{Node: rt.id, Session: sessionOf(m, rt.id), Round: round, MapVersion: m.Version}
}

// newPermit returns the [message.Permit] for an attempt that goes to a primary now.
func (rt *Router) newPermit(primary string) *message.Permit {
	m := rt.cluster.Map()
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

// withPermit wraps the [work] of a caller that has [Caller.NeedsPermit]. It gives the requests a new
// [message.Permit] for each attempt.
type withPermit struct {
	work
	call     *call
	requests []*command.Request
}

func (w *withPermit) execute() error {
	w.issue()
	return w.work.execute()
}

func (w *withPermit) forward() error {
	w.issue()
	return w.work.forward()
}

func (w *withPermit) issue() {
	if !w.call.caller.NeedsPermit {
		return // the caller has given up its work after the commit, so a revocation is final
	}
	permit := w.call.router.newPermit(w.call.route.Primary.ID)
	for _, request := range w.requests {
		request.Permit = permit
	}
}

func (w *withPermit) recoverFrom(err error) bool {
	if w.call.caller.NeedsPermit && replica.IsRevoked(err) {
		err = &peer.NotExecuted{Cause: err}
	}
	return w.work.recoverFrom(err)
}
