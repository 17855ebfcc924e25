// Package placement names the steps in the Rounds of a
// [github.com/skshohagmiah/clusterkit/clusterkit.Plan]. Its other names are deprecated:
// they expose the planner, which a cluster runs by itself.
package placement

import "github.com/skshohagmiah/clusterkit/clusterkit/internal/placement"

type (
	// Step is one change on the way to a plan. Its fields are Partition, Kind and Node.
	Step = placement.Step
	// StepKind says what a [Step] does.
	StepKind = placement.StepKind
)

// The kinds of steps, in the order in which a partition takes them.
const (
	StepCopy     = placement.StepCopy     // the node receives a copy
	StepHandOver = placement.StepHandOver // the node becomes the primary
	StepRelease  = placement.StepRelease  // the node drops its copy
)
