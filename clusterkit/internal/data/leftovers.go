package data

import (
	"fmt"

	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// RefuseLeftovers keeps a new node out of a cluster if the storage of its DB has items. They would be
// deleted, and may be the only ones: an operator may have deleted the DataDir of every node.
// The node that creates a cluster keeps its items.
func (d *Data) RefuseLeftovers() error {
	db := d.db.Load()
	if db == nil || d.Volatile || d.Dir.Identity().ClusterUUID != "" {
		return nil
	}
	for i := range d.Partitions {
		partitionID := fmt.Sprintf("partition-%d", i)
		found, err := db.HasItems(d.Life.Running(), partitionID)
		if err != nil {
			return fault.DataDir("%q is new, and the storage must be readable before this node can join: %w", d.DataDir, err)
		}
		if found {
			return fault.DataDir("%q is new, but the storage has items of %s, which the cluster would delete: "+
				"restore the DataDir that belongs to them, or empty the storage", d.DataDir, partitionID)
		}
	}
	return nil
}
