package api

import "time"

// Survey has the states that clusterkit knows: all but the usage, the resources and the time.
type Survey struct {
	States PartitionStates `json:"survey"`
}

// PartitionStates reports for each partition whether it accepts writes, and what it holds.
type PartitionStates struct {
	Partitions []PartitionState `json:"partitions"`
	Nodes      []NodeState      `json:"nodes,omitempty"`
	// Warnings are those of the cluster, and then those of all nodes that answered.
	Warnings []Warning `json:"warnings,omitempty"`
	// Time is the time of day of most nodes, or zero if the node does not know it.
	Time time.Time `json:"time,omitzero"`
}

// Warning is a problem that an operator should fix, such as a full disk.
type Warning struct {
	// Node is the ID of the node that reports the problem.
	Node string `json:"node"`
	// Message names the problem and the fix.
	Message string `json:"message"`
	// Cluster is true if the problem concerns the whole cluster, and not Node in particular.
	Cluster bool `json:"cluster,omitempty"`
}

// PartitionState is the state of a partition as its primary reports it.
type PartitionState struct {
	Partition string `json:"partition"`
	// Primary is the ID of the primary's node, or "" if there is none.
	Primary string `json:"primary"`
	// Blocked is the reason why the partition accepts no writes, or "" if it does.
	Blocked string `json:"blocked,omitempty"`
	// Usage is nil if the primary does not answer, does not serve yet, or may have lost keys.
	Usage *Usage `json:"usage,omitempty"`
}
