package engine

import (
	"fmt"
	"slices"

	"github.com/skshohagmiah/clusterkit"
)

// After a lost majority, a partition can have fewer than MinInSync copies, and must still serve
// reads. Its replicas then commit with the copies that are left, and the primary refuses the
// writes of clients. So only inherited entries, marks and deletions of expired values are
// committed. Every copy that can become the primary has them, so no failover undoes a read.
//
// The map ends the refusal when the in-sync set is large enough. A replica with an older view
// already waits for the new members, because it has proposed them.

// commitCopies returns how many in-sync copies a partition needs to commit an entry.
func commitCopies(m *clusterkit.Map, p *clusterkit.Partition) int {
	if p.Recovered {
		return min(m.Config.MinInSync, len(p.InSync))
	}
	return m.Config.MinInSync
}

// clockAnswers returns how many nodes must answer before the cluster's clock starts. With
// fewer, no partition could serve.
func clockAnswers(m *clusterkit.Map) int {
	if slices.ContainsFunc(m.Partitions, func(p clusterkit.Partition) bool { return p.Recovered }) {
		return 1
	}
	return m.Config.MinInSync
}

// checkRecovered returns an error while a partition serves only reads.
func (n *Node) checkRecovered(partition uint32) error {
	m := n.cluster.Map()
	if m == nil || !m.Partitions[partition].Recovered {
		return nil
	}
	return fmt.Errorf("the partition serves only reads since the recovery: writes need %d in-sync copies, and it has %d: let empty nodes join, or lower min-in-sync",
		m.Config.MinInSync, len(m.Partitions[partition].InSync))
}
