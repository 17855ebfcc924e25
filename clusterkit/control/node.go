package control

import (
	"context"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// Map returns the newest map that this node knows, or nil if it has none yet.
func (ck *Plane) Map() *topology.Map { return ck.node.Map() }

// Watch returns a channel that delivers the current map and then newer ones.
func (ck *Plane) Watch(ctx context.Context) <-chan *topology.Map { return ck.node.Watch(ctx) }

// HoldsLease reports whether this node holds its lease. Without it, [Plane.IsPrimary]
// is false, and an application with ManagedReplication must confirm its role with the
// other replicas. It takes no lock and costs one reading of the clock. To
// serve a read, get the value first and then check the lease.
func (ck *Plane) HoldsLease() bool { return ck.node.MayAct(ck.Map()) }

// Self returns this node, with the incarnation of its current or next session.
func (ck *Plane) Self() topology.Node {
	n := *ck.node.Configured()
	n.Incarnation = ck.node.Session.Incarnation.Load()
	if m := ck.Map(); m != nil {
		n.Alive = ck.node.Joined(m)
		if known := m.Node(n.ID); known != nil {
			n.Weight, n.Draining = known.Weight, known.Draining
		}
	}
	return n
}

// StoreID identifies the data of the application on this node.
func (ck *Plane) StoreID() string { return ck.node.StoreID }

// ManagedReplication reports whether the option with this name is set.
func (ck *Plane) ManagedReplication() bool { return ck.opts.ManagedReplication }
