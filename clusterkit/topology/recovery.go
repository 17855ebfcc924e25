package topology

import "time"

// Recovery is the report of clusterkit.Recover and clusterkit.PlanRecovery. It follows from the last map
// of one survivor. With several survivors, the report with the latest LastContact describes the result.
// The data directory keeps it as JSON, so the names there must not change.
type Recovery struct {
	// NodeID is the node of the data directory.
	NodeID string `json:"node_id"`
	// From is the UUID of the old cluster, and ClusterUUID that of the new one. All survivors
	// must report the same ClusterUUID.
	From        string `json:"from"`
	ClusterUUID string `json:"cluster_uuid"`
	// Config is that of both clusters.
	Config Config `json:"config"`
	// Survivors and Lost are the IDs of the nodes that stay and of all others, sorted.
	Survivors []string `json:"survivors"`
	Lost      []string `json:"lost"`
	// HasMajority is true if the survivors are a majority of the voters. They then work
	// without a recovery.
	HasMajority bool `json:"has_majority"`
	// LastContact is the time of the node's last Raft entry, by the clock of the leader. The node was
	// in contact with its cluster at least until then. It is zero if that is unknown.
	LastContact time.Time `json:"last_contact,omitzero"`
	// Epoch is the highest known epoch plus [EpochMargin]. All new primaries have higher ones.
	Epoch uint64 `json:"epoch"`
	// Partitions are indexed by Partition.Index.
	Partitions []RecoveredPartition `json:"partitions"`
	// Done is true if the directory belongs to the new cluster, and the node can start.
	Done bool `json:"-"`
}

// RecoveredPartition says what is left of a partition.
type RecoveredPartition struct {
	ID string `json:"id"`
	// Epoch is the last one that the node knows.
	Epoch uint64 `json:"epoch"`
	// Nodes are the survivors from whose copies the partition continues. With [LossTotal],
	// there are none.
	Nodes []string `json:"nodes"`
	Loss  Loss     `json:"loss"`
}

// Loss says whether a recovered partition may lack acknowledged writes.
type Loss string

const (
	// LossNone means that the copy has every acknowledged write. It was in sync, and the lost
	// nodes could not change that without its vote.
	LossNone Loss = "none"
	// LossPossible means that the copy was in sync at Recovery.LastContact. It lacks writes
	// only if the lost nodes went on without it afterwards, which no survivor can know.
	LossPossible Loss = "possible"
	// LossLikely means that the copy was not in sync. It had fallen behind, or was still being
	// made. It may lack any number of writes.
	LossLikely Loss = "likely"
	// LossTotal means that no survivor has a copy. The partition starts empty.
	LossTotal Loss = "total"
)
