package control

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// HandlePartitionRelease adds a hook that deletes this node's data of a partition.
func (ck *Plane) HandlePartitionRelease(hook func(ctx context.Context, partitionID string) error) {
	if hook == nil {
		panic("clusterkit: HandlePartitionRelease: the hook is nil")
	}
	ck.hooks.AddRelease(hook)
}

// lastReleases limits how long a node that has left waits for its release hooks before it stops.
const lastReleases = 5 * time.Second

// awaitLastReleases lets a node that has left delete its partitions. No later start can do it.
func (ck *Plane) awaitLastReleases(ctx context.Context) {
	if !ck.life.HasLeft() {
		return
	}
	timeout := lastReleases
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline)/2) // the stop needs time too
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	ck.hooks.AwaitReleases(ctx)
}

// rebuild replaces a copy on this node. It tries once.
func (ck *Plane) rebuild(ctx context.Context, p *topology.Partition, c topology.Member) error {
	return ck.RebuildReplica(ctx, RebuildReplicaRequest{Partition: p.Index, Epoch: p.Epoch, Member: c})
}
