package clusterkit

import (
	"cmp"
	"fmt"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/fault"
)

// refuseLeftovers keeps a new node out of a cluster if the storage of its DB has items. They would be
// deleted, and may be the only ones: an operator may have deleted the DataDir of every node.
// The node that creates a cluster keeps its items.
func (ck *ClusterKit) refuseLeftovers() error {
	db := ck.db.Load()
	if db == nil || ck.opts.VolatileStore || ck.dir.Identity().ClusterUUID != "" {
		return nil
	}
	// The node has no map yet, so only its options can tell the number of partitions.
	partitions := cmp.Or(ck.opts.wanted.PartitionCount, ck.opts.BootstrapPartitionCount, DefaultPartitionCount)
	for i := range partitions {
		partitionID := fmt.Sprintf("partition-%d", i)
		found, err := db.HasItems(ck.ctx, partitionID)
		if err != nil {
			return fault.DataDir("%q is new, and the storage must be readable before this node can join: %w", ck.opts.DataDir, err)
		}
		if found {
			return fault.DataDir("%q is new, but the storage has items of %s, which the cluster would delete: "+
				"restore the DataDir that belongs to them, or empty the storage", ck.opts.DataDir, partitionID)
		}
	}
	return nil
}
