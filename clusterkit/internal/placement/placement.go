// Package placement plans which nodes hold which partitions. The result depends only on
// the arguments, so every node computes the same plan.
//
// A plan has these properties:
//
//   - Every partition is on min(ReplicationFactor, eligible nodes) different nodes.
//     Drained nodes are not eligible.
//   - The number of replicas on a node is its share, rounded down or up. Shares are
//     proportional to the weights, with at most one replica of each partition per node.
//     Nodes of equal weight differ by at most one replica.
//   - The number of primaries on a node is its share, rounded down or up. If some nodes
//     hold a replica of every partition and others do not, a node may have one more.
//   - The replicas of a partition are spread over the zones as evenly as the shares of
//     the nodes allow. Two replicas are never in the same zone if the zones have equal
//     weight and there are at least as many zones as replicas.
//   - No other plan with these properties copies fewer replicas than that of [Plan].
//     A cluster uses [PlanInTeams], which may copy more.
//   - Primaries are balanced by changing roles among the replicas, never by copying. No
//     other choice changes fewer primaries.
//
// The balance between nodes comes first. A zone with few nodes therefore gets fewer
// replicas, unless its nodes have a higher weight.
package placement

import "slices"

// Node is a node that may hold replicas.
type Node struct {
	ID string
	// Weight is the capacity of the node relative to the others, 0 to [MaxWeight]. 0
	// means 1.
	Weight int
	// Zone names the failure domain. Nodes without a zone share the zone "".
	Zone string
	// Drained nodes get no replicas, and lose those that they have.
	Drained bool
}

// Request contains the arguments of [Plan].
type Request struct {
	// Partitions is the number of partitions, 1 to [MaxPartitions].
	Partitions int
	// ReplicationFactor is the number of replicas of each partition, including the
	// primary. It is at least 1.
	ReplicationFactor int
	// Nodes are the nodes of the cluster, in any order.
	Nodes []Node
	// Current lists, for each partition, the nodes that have its data, with the primary
	// first. It may be shorter than Partitions, and a partition may have no nodes.
	// Nodes that are missing from Nodes count as lost.
	Current [][]string
}

// Limits of a [Request]. They prevent integer overflows.
const (
	MaxPartitions = 1 << 16
	MaxNodes      = 1 << 12
	MaxWeight     = 1 << 20
)

// Plan returns the planned nodes of each partition, with the planned primary first.
// Replicas that stay keep their order from Current. The request is not modified. The
// error wraps [ErrInvalidRequest] or [ErrNoNodes].
func Plan(req Request) ([][]string, error) { return planWith(req, (*cluster).chooseReplicas) }

// PlanInTeams is like [Plan], but keeps the partitions of each node on the same few other nodes. It
// copies at most 1.5 times as many replicas, so it does not change a plan that is balanced.
func PlanInTeams(req Request) ([][]string, error) {
	return planWith(req, func(c *cluster) ([][]int32, error) { return c.chooseInTeams(true) })
}

// PlanInTeamsAtAnyCost is like [PlanInTeams], but has no limit on the copies. It too does not change a
// plan that is balanced.
func PlanInTeamsAtAnyCost(req Request) ([][]string, error) {
	return planWith(req, func(c *cluster) ([][]int32, error) { return c.chooseInTeams(false) })
}

func planWith(req Request, chooseReplicas func(*cluster) ([][]int32, error)) ([][]string, error) {
	c, err := newCluster(req)
	if err != nil {
		return nil, err
	}
	replicas, err := chooseReplicas(c)
	if err != nil {
		return nil, err
	}
	primaries, err := c.choosePrimaries(replicas)
	if err != nil {
		return nil, err
	}
	return c.arrange(replicas, primaries), nil
}

// Moves returns the number of replicas that have to be copied to get from one
// assignment to another. Partitions without replicas in from have no data, and count as
// 0.
func Moves(from, to [][]string) int {
	moves := 0
	for p := range min(len(from), len(to)) {
		if len(from[p]) == 0 {
			continue
		}
		for _, id := range to[p] {
			if !slices.Contains(from[p], id) {
				moves++
			}
		}
	}
	return moves
}
