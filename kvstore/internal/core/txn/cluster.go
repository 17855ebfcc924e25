package txn

// Cluster executes steps for one caller.
type Cluster interface {
	// Do executes the steps at the same time, each on the primary of its partition. It returns when
	// it has called [Step.Answered] for each. It may repeat steps that are not [Kind.Local]. The
	// evaluation of a [Decide] may call it again.
	Do(steps ...*Step)
	// PartitionOf returns the partition of a key.
	PartitionOf(key []byte) uint32
}
