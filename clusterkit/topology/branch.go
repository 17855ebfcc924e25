package topology

// Branch records that a primary has continued from its own log, although it could not compare
// that log with every replica. It is for applications with ManagedReplication.
//
// For example, all nodes lose power, and the primary returns from a disk snapshot whose log ends at
// entry 70. Another node returns later with 90 entries. The branch shows that the partition has continued
// without the last 20, so that node must not discard them.
type Branch struct {
	// Epoch and Version are those of the partition when the branch was recorded. The cluster sets them.
	Epoch   uint64 `json:"epoch"`
	Version uint64 `json:"version"`
	// LastEpoch and LastLSN identify the last entry of the log from which the primary has continued.
	LastEpoch uint64 `json:"last_epoch"`
	LastLSN   uint64 `json:"last_lsn"`
	// Compared are the replicas that had no later entry. All other members get a new incarnation, so they
	// accept nothing from the primary until their nodes have seen the branch.
	Compared []Member `json:"compared"`
	// Unconfirmed is true if neither a second in-sync replica nor a clean shutdown has confirmed that the
	// log was complete.
	Unconfirmed bool `json:"unconfirmed,omitempty"`
	// Followed is true if a replica that was not compared has entered the in-sync set before the next branch.
	Followed bool `json:"followed,omitempty"`
	// Merged is true if the branch stands for several. It has the position and epoch of the earliest, so a
	// replica with entries of later epochs may or may not have diverged.
	Merged bool `json:"merged,omitempty"`
}
