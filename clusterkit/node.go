package clusterkit

import "context"

// Map returns the newest map that this node knows, or nil if it has none yet. A cluster from before
// release 0.6.0 has none until a quorum runs this program.
func (ck *ClusterKit) Map() *Map { return ck.node.Map() }

// Watch returns a channel that delivers the current map and then newer ones. A slow
// reader gets only the newest map. The channel is closed when the context ends or the
// node stops.
func (ck *ClusterKit) Watch(ctx context.Context) <-chan *Map { return ck.node.Watch(ctx) }

// HoldsLease reports whether this node holds its lease. Without it, [ClusterKit.IsPrimary]
// is false, and an application with ManagedReplication must confirm its role with the
// other replicas. It takes no lock and costs one reading of the clock. To
// serve a read, get the value first and then check the lease.
func (ck *ClusterKit) HoldsLease() bool { return ck.node.MayAct(ck.Map()) }

// Self returns this node, with the incarnation of its current or next session.
func (ck *ClusterKit) Self() Node {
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

// StoreID identifies the data of the application on this node. It belongs to the data
// directory, so an empty directory gets a new one. With VolatileStore, each ClusterKit
// has a new one.
func (ck *ClusterKit) StoreID() string { return ck.node.StoreID }

// ManagedReplication reports whether the option with this name is set.
func (ck *ClusterKit) ManagedReplication() bool { return ck.opts.ManagedReplication }
