package txn

// Cluster takes the steps of a transaction to the primaries of their partitions, on this node or on
// others. The router implements it for the server, and the simulator has its own. One value serves
// one caller at a time, and has that caller's deadline.
type Cluster interface {
	// Do executes the steps concurrently, each on the primary of its partition. It returns when it
	// has called [Step.Answered] for each. It may send a step again, for example after a failover,
	// unless the step is [Kind.Local].
	//
	// Do must be reentrant: while it evaluates a [Decide], the commands may call it to fetch [Pages].
	Do(steps ...*Step)
	// PartitionOf returns the partition of a key.
	PartitionOf(key []byte) uint32
}
