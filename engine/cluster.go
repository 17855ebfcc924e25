package engine

import (
	"context"
	"errors"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/degraded"
	"github.com/skshohagmiah/clusterkit/engine/internal/diskspace"
	"github.com/skshohagmiah/clusterkit/engine/partition"
)

// Cluster is the part of the control plane that the engine uses. A
// [clusterkit.ClusterKit] with Options.ManagedReplication implements it.
type Cluster interface {
	Map() *clusterkit.Map
	Watch(ctx context.Context) <-chan *clusterkit.Map

	// Self returns this node, its store, and the incarnation of its current or
	// next session. The incarnation is 0 before the process has opened a
	// session.
	Self() clusterkit.Node
	// Returning reports whether the node was a member before this process started.
	Returning() bool
	HoldsLease() bool
	LeasedMap() *clusterkit.Map
	CheckMajority() error
	// Done is closed when the node can no longer be part of the cluster, and Err then says why.
	Done() <-chan struct{}
	Err() error

	proposer
	Monitor() *degraded.Monitor
	diskspace.Cluster
}

// failInSecondCluster ends all roles if the node turns out to run a second cluster. A primary with
// the only replica needs no lease, so it would serve until the application closes it.
func (n *Node) failInSecondCluster(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-n.cluster.Done():
		if err := n.cluster.Err(); errors.Is(err, clusterkit.ErrSecondCluster) {
			n.Fail(err)
		}
	}
}

// staysPresent reports whether the copy is on a node that is present and is not
// about to stop. No new work should be assigned to other copies.
func staysPresent(m *clusterkit.Map, c clusterkit.Member) bool {
	return m.Present(c) && !m.Node(c.Node).Stopping
}

// viewOf converts the state of a partition in the map to the protocol's type.
func viewOf(m *clusterkit.Map, p *clusterkit.Partition) partition.View {
	v := partition.View{Epoch: p.Epoch, Version: p.Version, MinInSync: commitCopies(m, p)}
	v.Nodes = len(m.Nodes)
	if len(p.Branches) > 0 {
		v.BranchEpoch = p.Branches[len(p.Branches)-1].Epoch
	}
	for _, c := range p.Members {
		if v.Members = append(v.Members, partition.Member(c)); !staysPresent(m, c) {
			v.Absent = append(v.Absent, partition.Member(c))
		}
	}
	for _, c := range p.InSync {
		if v.InSync = append(v.InSync, partition.Member(c)); c.Node == p.Primary {
			v.Primary = partition.Member(c)
		}
	}
	for _, departure := range p.Departures {
		v.Departing = append(v.Departing, partition.Member(departure.Member))
	}
	return v
}
