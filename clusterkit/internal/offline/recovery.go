package offline

import (
	"slices"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// Recovery is the report of [Recover] and [PlanRecovery], as the data directory keeps it. Package control
// converts it to the public type with this name, whose comments explain the fields.
type Recovery struct {
	NodeID      string               `json:"node_id"`
	From        string               `json:"from"`
	ClusterUUID string               `json:"cluster_uuid"`
	Config      topology.Config      `json:"config"`
	Survivors   []string             `json:"survivors"`
	Lost        []string             `json:"lost"`
	HasMajority bool                 `json:"has_majority"`
	LastContact time.Time            `json:"last_contact,omitzero"`
	Epoch       uint64               `json:"epoch"`
	Partitions  []RecoveredPartition `json:"partitions"`
	Done        bool                 `json:"-"`
}

// RecoveredPartition says what is left of a partition.
type RecoveredPartition struct {
	ID    string   `json:"id"`
	Epoch uint64   `json:"epoch"`
	Nodes []string `json:"nodes"`
	Loss  Loss     `json:"loss"`
}

// Loss says whether a recovered partition may lack acknowledged writes.
type Loss string

// The values of [Loss], from the best to the worst. Package control explains each.
const (
	LossNone     Loss = "none"
	LossPossible Loss = "possible"
	LossLikely   Loss = "likely"
	LossTotal    Loss = "total"
)

// checkSurvivors returns an error unless the survivors are nodes of the map, and include self.
func checkSurvivors(m *topology.Map, self string, survivors []string) error {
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
func planRecovery(m *topology.Map, self string, survivors, voters []string, contact time.Time) *Recovery {
	r := &Recovery{NodeID: self, From: m.ClusterUUID, Config: m.Config, Survivors: survivors, LastContact: contact, Epoch: state.HighestEpoch(m) + topology.EpochMargin}
	var servers []string
	for _, n := range m.Nodes {
		if slices.Contains(survivors, n.ID) {
			servers = append(servers, n.RaftID)
		} else {
			r.Lost = append(r.Lost, n.ID)
		}
	}
	// No name of a fork has a comma. Other survivors, or other disks, give another cluster.
	r.ClusterUUID = ForkUUID(m.ClusterUUID, "recovery,"+strings.Join(servers, ","))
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
