package joining

import (
	"context"
	"fmt"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// HolderTimeout is how long the holder of a session has to answer before it counts as silent.
const HolderTimeout = 250 * time.Millisecond

// CheckHolder returns nil if the process that holds a session is gone: its port is closed,
// or another process answers there. A silent process may still use its lease. It keeps the
// session if hasLeader is true, because the leader will then let the session expire.
func CheckHolder(ctx context.Context, client *raftnode.Client, holder *topology.Node, hasLeader bool) error {
	ctx, cancel := context.WithTimeout(ctx, HolderTimeout)
	defer cancel()
	process, err := raftnode.ProcessAt(ctx, client, holder.RaftID, holder.RaftAddr)
	if silent := err != nil && ctx.Err() != nil; process == holder.Process || silent && hasLeader {
		return ErrRunsTwice(holder.ID, holder.RaftAddr)
	}
	return nil
}

// ErrRunsTwice returns the error of a node that another process runs already.
func ErrRunsTwice(nodeID, addr string) error {
	return fmt.Errorf("%w: %s already runs at %s with another copy of this DataDir: to move the node, stop that process first; "+
		"to run a second cluster, give the copied directories an identity of their own with \"kvnode fork\" or clusterkit.Fork",
		fault.ErrNodeIDInUse, nodeID, addr)
}
