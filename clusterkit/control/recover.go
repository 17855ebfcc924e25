package control

import (
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/offline"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// PlanRecovery returns what [Recover] would do with the same arguments, and changes nothing.
func PlanRecovery(dataDir string, survivors ...string) (*Recovery, error) {
	report, err := offline.PlanRecovery(dataDir, survivors...)
	return publicRecovery(report), err
}

// Recover makes a new cluster of the nodes that are left after a majority was lost for good.
func Recover(dataDir string, survivors ...string) (*Recovery, error) {
	report, err := offline.Recover(dataDir, survivors...)
	return publicRecovery(report), err
}

// EpochMargin is how far the epochs of a recovered or restored cluster begin above the highest
// epoch that is known of the old one. Epochs and lock tokens then continue above those that the
// old cluster gave out, unless it changed the primary of a partition that often afterwards.
const EpochMargin = topology.EpochMargin

// Recovery is the report of [Recover] and [PlanRecovery]. It follows from the last map of one
// survivor. With several survivors, the report with the latest LastContact describes the result.
type Recovery struct {
	// NodeID is the node of the data directory.
	NodeID string `json:"node_id"`
	// From is the UUID of the old cluster, and ClusterUUID that of the new one. All survivors
	// must report the same ClusterUUID.
	From        string `json:"from"`
	ClusterUUID string `json:"cluster_uuid"`
	// Config is that of both clusters.
	Config topology.Config `json:"config"`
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

// publicRecovery converts a report to the type that applications see. It returns nil for nil.
func publicRecovery(r *offline.Recovery) *Recovery {
	if r == nil {
		return nil
	}
	var partitions []RecoveredPartition
	for _, p := range r.Partitions {
		partitions = append(partitions, RecoveredPartition{ID: p.ID, Epoch: p.Epoch, Nodes: p.Nodes, Loss: Loss(p.Loss)})
	}
	return &Recovery{
		NodeID:      r.NodeID,
		From:        r.From,
		ClusterUUID: r.ClusterUUID,
		Config:      r.Config,
		Survivors:   r.Survivors,
		Lost:        r.Lost,
		HasMajority: r.HasMajority,
		LastContact: r.LastContact,
		Epoch:       r.Epoch,
		Partitions:  partitions,
		Done:        r.Done,
	}
}
