package httpapi

import "github.com/skshohagmiah/clusterkit/clusterkit/topology"

// This file counts the partitions of a map by their condition, and status_copies.go describes the copies
// that a node is making. The HTTP API and the metrics both report these figures.

// PartitionStats is the answer of /partitions/stats.
type PartitionStats struct {
	Version           uint64 `json:"version"`
	Partitions        int    `json:"partitions"`
	ReplicationFactor int    `json:"replication_factor"`
	MinInSync         int    `json:"min_in_sync"`
	// Unavailable counts the partitions that are not served: see [topology.Health].
	Unavailable int `json:"unavailable"`
	// WithoutPrimary counts the partitions whose primary is not alive.
	WithoutPrimary int `json:"without_primary"`
	// UnderReplicated counts those with fewer live in-sync copies than the
	// replication factor, or than there are nodes if these are fewer.
	UnderReplicated int `json:"under_replicated"`
	// Moving counts those whose copies are not where the planner wants them.
	Moving int         `json:"moving"`
	Nodes  []NodeStats `json:"nodes"`

	AliveNodes int `json:"-"`
}

// NodeStats is a node and the number of its partitions.
type NodeStats struct {
	Node  string `json:"node"`
	Alive bool   `json:"alive"`
	Roles
}

// Roles counts the partitions of a node by its role.
type Roles struct {
	Primaries int `json:"primaries"`
	Replicas  int `json:"replicas"`
	Learners  int `json:"learners"`
}

// RolesOf counts the partitions of one node.
func RolesOf(m *topology.Map, nodeID string) Roles {
	for _, n := range Summarize(m).Nodes {
		if n.Node == nodeID {
			return n.Roles
		}
	}
	return Roles{}
}

// Summarize returns the nodes in the order of the map.
func Summarize(m *topology.Map) PartitionStats {
	s := PartitionStats{
		Version:           m.Version,
		Partitions:        len(m.Partitions),
		ReplicationFactor: m.Config.ReplicationFactor,
		Unavailable:       m.Health().Unavailable,
		MinInSync:         m.Config.MinInSync,
		Nodes:             make([]NodeStats, len(m.Nodes)),
	}
	byID := make(map[string]*NodeStats, len(m.Nodes))
	for i, n := range m.Nodes {
		s.Nodes[i] = NodeStats{Node: n.ID, Alive: n.Alive}
		byID[n.ID] = &s.Nodes[i]
		if n.Alive {
			s.AliveNodes++
		}
	}
	for i := range m.Partitions {
		p := &m.Partitions[i]
		for _, c := range p.Members {
			n := byID[c.Node]
			switch {
			case !p.IsInSync(c):
				n.Learners++
			case c.Node == p.Primary:
				n.Primaries++
			default:
				n.Replicas++
			}
		}
		if n := m.Node(p.Primary); n == nil || !n.Alive {
			s.WithoutPrimary++
		}
		if topology.LiveInSync(m, p) < min(m.Config.ReplicationFactor, len(m.Nodes)) {
			s.UnderReplicated++
		}
		if !topology.Settled(m, p) {
			s.Moving++
		}
	}
	return s
}
