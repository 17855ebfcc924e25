package clusterkit

import (
	"slices"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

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
	Config Config `json:"config"`
	// Survivors and Lost are the IDs of the nodes that stay and of all others, sorted.
	Survivors []string `json:"survivors"`
	Lost      []string `json:"lost"`
	// HasMajority is true if the survivors are a majority of the voters. They then work
	// without a recovery.
	HasMajority bool `json:"has_majority"`
	// LastContact is when the node last heard from its cluster, by the clock of the Raft leader.
	// It is zero if that is unknown.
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

// checkSurvivors returns an error unless the survivors are nodes of the map, and include self.
func checkSurvivors(m *Map, self string, survivors []string) error {
	for _, id := range survivors {
		if m.Node(id) != nil {
			continue
		}
		known := make([]string, len(m.Nodes))
		for i, n := range m.Nodes {
			known[i] = n.ID
		}
		return fault.Option("survivors", "%q is not in the last map of %s, which has %s: correct the ID, or leave out %s if the other node has joined after it stopped", id, self, strings.Join(known, ", "), self)
	}
	if !slices.Contains(survivors, self) {
		return fault.Option("survivors", "%s is missing, to which the directory belongs: name all survivors, the same ones on each node", self)
	}
	return nil
}

// planRecovery returns the report for a node's last map. voters are Raft IDs.
func planRecovery(m *Map, self string, survivors, voters []string, contact time.Time) *Recovery {
	r := &Recovery{NodeID: self, From: m.ClusterUUID, Config: m.Config, Survivors: survivors, LastContact: contact, Epoch: state.HighestEpoch(m) + EpochMargin}
	var servers []string
	for _, n := range m.Nodes {
		if slices.Contains(survivors, n.ID) {
			servers = append(servers, n.RaftID)
		} else {
			r.Lost = append(r.Lost, n.ID)
		}
	}
	// No name of a fork has a comma. Other survivors, or other disks, give another cluster.
	r.ClusterUUID = forkUUID(m.ClusterUUID, "recovery,"+strings.Join(servers, ","))
	lostVotes := len(slices.DeleteFunc(slices.Clone(voters), func(id string) bool { return slices.Contains(servers, id) }))
	r.HasMajority = 2*lostVotes < len(voters)
	// The map is the last one if nothing could be committed without this node. Of two voters,
	// the other one could have promoted a third node.
	current := len(survivors) == 1 && slices.Contains(voters, servers[0]) && (lostVotes == 0 || lostVotes == 1 && len(r.Lost) == 1)
	for i := range m.Partitions {
		p := &m.Partitions[i]
		copies, complete := state.Recovery{Survivors: survivors}.Surviving(m, p)
		left := RecoveredPartition{ID: p.ID, Epoch: p.Epoch, Loss: LossTotal}
		for _, c := range copies {
			left.Nodes = append(left.Nodes, c.Node)
		}
		switch {
		case complete && current:
			left.Loss = LossNone
		case complete:
			left.Loss = LossPossible
		case len(copies) > 0:
			left.Loss = LossLikely
		}
		r.Partitions = append(r.Partitions, left)
	}
	return r
}

// include adds the losses of an earlier recovery whose cluster has never run, because one of
// its survivors did not start.
func (r *Recovery) include(earlier *Recovery) {
	order := []Loss{LossNone, LossPossible, LossLikely, LossTotal}
	r.LastContact = earlier.LastContact
	r.Lost = slices.Compact(slices.Sorted(slices.Values(slices.Concat(r.Lost, earlier.Lost))))
	for i, was := range earlier.Partitions {
		if slices.Index(order, was.Loss) > slices.Index(order, r.Partitions[i].Loss) {
			r.Partitions[i].Loss, r.Partitions[i].Nodes = was.Loss, was.Nodes
		}
	}
}
