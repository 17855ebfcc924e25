package placement

import "github.com/skshohagmiah/clusterkit/clusterkit/internal/placement"

// The inputs of the planner.
//
// Deprecated: Use ClusterKit.DryRun to preview the moves of a cluster.
type (
	// Request is the input of [Plan].
	Request = placement.Request
	// Node is a node that may hold replicas.
	Node = placement.Node
	// Situation is the input of [Next] and [Steps].
	Situation = placement.Situation
	// Progress has the current and the planned replicas of one partition.
	Progress = placement.Progress
	// Copy is a replica, which may be incomplete.
	Copy = placement.Copy
)

// The limits of a [Request].
//
// Deprecated: Use ClusterKit.DryRun to preview the moves of a cluster.
const (
	MaxPartitions = placement.MaxPartitions
	MaxNodes      = placement.MaxNodes
	MaxWeight     = placement.MaxWeight
)

// The errors of [Plan] and [Validate].
//
// Deprecated: Use ClusterKit.DryRun to preview the moves of a cluster.
var (
	ErrInvalidRequest = placement.ErrInvalidRequest
	ErrNoNodes        = placement.ErrNoNodes
	ErrInvalidPlan    = placement.ErrInvalidPlan
)

// Plan returns the nodes that should hold each partition, the primary first. It copies the
// fewest replicas. A cluster may choose another plan, which gives each node fewer peers.
//
// Deprecated: Use ClusterKit.DryRun to preview the moves of a cluster.
func Plan(req Request) ([][]string, error) { return placement.Plan(req) }

// Validate checks that a plan is complete, and balanced between nodes and zones.
//
// Deprecated: Use ClusterKit.DryRun to preview the moves of a cluster.
func Validate(req Request, plan [][]string) error { return placement.Validate(req, plan) }

// Moves returns the number of replicas to copy to get from one plan to another.
//
// Deprecated: Use ClusterKit.DryRun to preview the moves of a cluster.
func Moves(from, to [][]string) int { return placement.Moves(from, to) }

// Next returns the steps that can start now.
//
// Deprecated: Use ClusterKit.DryRun to preview the moves of a cluster.
func Next(s Situation) []Step { return placement.Next(s) }

// Steps returns all steps to the plan, in rounds.
//
// Deprecated: Use ClusterKit.DryRun to preview the moves of a cluster.
func Steps(s Situation) [][]Step { return placement.Steps(s) }
