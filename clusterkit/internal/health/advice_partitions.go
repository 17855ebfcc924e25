package health

import (
	"fmt"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

const (
	// unevenLoad is the multiple of the average at which the busiest node limits the cluster.
	unevenLoad = 1.5
	// partitionsPerNode keeps the busiest node within a fifth of the average.
	partitionsPerNode = 5
	// fewestAdvised leaves room for growth, and costs a small cluster next to nothing.
	fewestAdvised = 256
)

// AdviseOnPartitions warns if the partitions are too few to spread the primaries over the nodes. It does
// not warn while each node has all data, because those nodes are there for safety.
func AdviseOnPartitions(m *topology.Map) []string {
	nodes := len(nodesWhere(m.Nodes, func(n topology.Node) bool { return !n.Draining }))
	if nodes <= m.Config.ReplicationFactor {
		return nil
	}
	partitions := len(m.Partitions)
	busiest := (partitions + nodes - 1) / nodes
	average := float64(partitions) / float64(nodes)
	var effect string
	switch {
	case nodes > partitions:
		effect = fmt.Sprintf("%d of them cannot be the primary of any partition", nodes-partitions)
	case float64(busiest) >= unevenLoad*average:
		effect = "some nodes hold twice as many primaries as others"
	default:
		return nil
	}
	advised := fewestAdvised
	for advised < partitionsPerNode*nodes {
		advised *= 4
	}
	return []string{fmt.Sprintf("%d nodes are too many for a partition count of %d, so %s: "+
		"the partition count is fixed, so migrate the data to a new cluster with %d partitions (see docs/operate/cluster.md)",
		nodes, partitions, effect, min(advised, topology.MaxPartitions))}
}
