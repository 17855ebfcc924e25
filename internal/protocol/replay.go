package protocol

// These versions have changed the effect of a Raft command. No node serves in an earlier one, but
// nodes replay old entries from different snapshots. So the state machine must still apply each entry
// as its version did, or their maps would diverge. Code on the path of a request needs none of them.
const (
	// Recovery is the first version whose map can record a recovery after a lost quorum.
	Recovery = 2
	// FollowerReads is the first version whose map lists the replicas that have left an in-sync set,
	// and may not know that yet.
	FollowerReads = 4
	// Evacuations is the first version that refuses to rebuild a replica while all other in-sync
	// replicas are in the memory of stopping nodes.
	Evacuations = 5
	// Branches is the first version whose map records where a primary has continued without the logs
	// of some replicas.
	Branches = 6
	// DegradedNodes is the first version whose map counts the lost sessions of each node.
	DegradedNodes = 6
	// DiskUsage is the first version whose map has the disk usage of the nodes, and the replicas that
	// an operator has pinned to a node.
	DiskUsage = 6
	// EligibleReplicas is the first version whose map lists the replicas that have left an in-sync set
	// without missing a write, and in which a node reports single replicas that its storage has lost.
	EligibleReplicas = 6
	// PlannedAbsences is the first version whose map has the re-replication delay of each node, and
	// says whether a node that is down has stopped cleanly.
	PlannedAbsences = 6
)
