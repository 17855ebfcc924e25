package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client/clusterview"
)

const maxStatusBytes = 64 << 20

// Status is the cluster as one node sees it.
type Status struct {
	ClusterName string `json:"cluster_name"`
	ClusterUUID string `json:"cluster_uuid"`
	// Version is the version of the cluster map.
	Version uint64 `json:"version"`
	// Protocol is the protocol version that the cluster uses. It rises when all nodes are
	// up and know the next one.
	Protocol          int `json:"protocol"`
	PartitionCount    int `json:"partition_count"`
	ReplicationFactor int `json:"replication_factor"`
	MinInSync         int `json:"min_in_sync"`
	// PendingMinInSync replaces MinInSync as soon as every partition has that many in-sync
	// copies. It is 0 if no rise is pending.
	PendingMinInSync int `json:"pending_min_in_sync,omitempty"`
	// Leader is the ID of the node that leads the control plane. It is "" if no
	// node that answered knows a leader. The places of the partitions are then the
	// last known ones, and may be outdated.
	Leader string `json:"leader"`
	// Voters are the IDs of the nodes that vote in Raft. A majority of them must be up.
	Voters     []string    `json:"voters,omitempty"`
	Nodes      []Node      `json:"nodes"`
	Partitions []Partition `json:"partitions"`
	// Warnings are problems of the cluster and of nodes that an operator should fix.
	Warnings []api.Warning `json:"warnings,omitempty"`
	// Time is the time of day of most nodes, or zero if it is unknown.
	Time time.Time `json:"time,omitzero"`
	// LibraryOnly is true if the nodes run an application that imports clusterkit alone. They
	// have no keys, and report no Usage and no Resources.
	LibraryOnly bool `json:"library_only,omitempty"`
	// WaitingCopies are only set with LibraryOnly. The store reports them at /v1/migrations.
	WaitingCopies []WaitingCopy `json:"waiting_copies,omitempty"`
	// Rebalance is nil if no replica is being copied, or if the progress is unknown.
	Rebalance *api.Rebalance `json:"rebalance,omitempty"`
}

// WaitingCopy is a copy of a partition that makes no progress.
type WaitingCopy struct {
	Partition string `json:"partition"`
	// Node is the ID of the node that gets the copy.
	Node string `json:"node"`
	// Waiting is the reason, such as a goroutine of a hook that still works.
	Waiting string `json:"waiting"`
}

// Node is one member of the cluster.
type Node struct {
	ID   string `json:"id"`
	Name string `json:"name"`
	// IP is the node's HTTP address, host:port.
	IP string `json:"ip"`
	// RaftID identifies the node and its data directory. A new node that reuses
	// the ID has another RaftID.
	RaftID string `json:"raft_id"`
	// Incarnation counts the sessions of the node; each start opens a new one.
	Incarnation uint64 `json:"incarnation"`
	// Protocol is the latest protocol version that the program on the node knows.
	Protocol int `json:"protocol"`
	// Alive is true while the node renews its session. Without a leader, it is true if the
	// node answers.
	Alive bool `json:"alive"`
	// Zone is the failure domain of the node, or "".
	Zone string `json:"zone,omitempty"`
	// Answers reports whether the node has answered the one that gave the status. It is nil if
	// the status has no report on the node.
	Answers *bool `json:"answers,omitempty"`
	// Degraded is the reason why the node is degraded, such as "slow_disk", or "".
	Degraded string `json:"degraded,omitempty"`
	// Resources is nil if the figures of the node are unknown.
	Resources *api.Resources `json:"resources,omitempty"`
}

// Partition is one partition and where its copies are.
type Partition struct {
	ID    string `json:"id"`
	Epoch uint64 `json:"epoch"`
	// Primary is the ID of the primary's node, or "" before there is one.
	Primary string `json:"primary"`
	// Members are all copies, including the primary. InSync are the members that
	// have every acknowledged write.
	Members []Member `json:"members"`
	InSync  []Member `json:"in_sync"`
	// Desired are the IDs of the planned nodes, with the planned primary first.
	Desired []string `json:"desired,omitempty"`
	// Reason is the reason for the last change of the partition.
	Reason string `json:"reason"`
	// Blocked is the reason why the partition accepts no writes, or "" if it does.
	Blocked string `json:"blocked,omitempty"`
	// Usage is nil if the figures of the partition are unknown.
	Usage *api.Usage `json:"usage,omitempty"`
}

// Member is one copy of a partition.
type Member struct {
	Node string `json:"node"`
}

// clusterAnswer is the answer to GET /cluster.
type clusterAnswer struct {
	ClusterName string `json:"cluster_name"`
	ClusterUUID string `json:"cluster_uuid"`
	Protocol    int    `json:"protocol"`
	Config      struct {
		PartitionCount    int `json:"partition_count"`
		ReplicationFactor int `json:"replication_factor"`
		MinInSync         int `json:"min_in_sync"`
		PendingMinInSync  int `json:"pending_min_in_sync"`
	} `json:"config"`
	Leader string   `json:"leader"`
	Voters []string `json:"voters"`
	Nodes  []Node   `json:"nodes"`
}

// Status returns the state of the cluster, if possible from a node that knows the
// leader. It requests the nodes first and the partitions second, so the partitions
// may be newer.
func (c *Client) Status(ctx context.Context) (*Status, error) {
	ctx = clusterview.Pin(ctx)
	cluster, err := c.ledCluster(ctx)
	if err != nil {
		return nil, fmt.Errorf("cluster status: %w", err)
	}
	var partitions struct {
		Version    uint64      `json:"version"`
		Partitions []Partition `json:"partitions"`
	}
	answer, err := c.getAnswer(ctx, "/partitions", &partitions)
	if err != nil {
		return nil, fmt.Errorf("cluster status: %w", err)
	}
	var states api.PartitionStates
	var moves pendingMoves
	if answer.libraryOnly {
		states, moves, err = c.libraryStates(ctx)
	} else {
		err = c.getJSON(ctx, kvwire.PathPartitionStates, &states)
	}
	if err != nil {
		return nil, fmt.Errorf("cluster status: %w", err)
	}
	if !answer.libraryOnly && cluster.Leader != "" && isReceiving(cluster.Nodes, partitions.Partitions) {
		brief, cancel := context.WithTimeout(ctx, progressTimeout)
		defer cancel()
		_ = c.getJSON(brief, kvwire.PathProgress, &moves.Progress) // the status is useful without it
	}
	for i := range partitions.Partitions {
		p := &partitions.Partitions[i]
		if j := slices.IndexFunc(states.Partitions, func(s api.PartitionState) bool { return s.Partition == p.ID }); j >= 0 {
			p.Blocked, p.Usage = states.Partitions[j].Blocked, states.Partitions[j].Usage
		}
	}
	for _, state := range states.Nodes {
		if i := slices.IndexFunc(cluster.Nodes, func(n Node) bool { return n.ID == state.Node }); i >= 0 {
			n := &cluster.Nodes[i]
			n.Degraded = state.Degraded
			if n.Answers, n.Resources = &state.Answers, state.Resources; cluster.Leader == "" {
				n.Alive = state.Answers
			}
		}
	}
	return &Status{
		ClusterName:       cluster.ClusterName,
		ClusterUUID:       cluster.ClusterUUID,
		Version:           partitions.Version,
		Protocol:          cluster.Protocol,
		PartitionCount:    cluster.Config.PartitionCount,
		ReplicationFactor: cluster.Config.ReplicationFactor,
		MinInSync:         cluster.Config.MinInSync,
		PendingMinInSync:  cluster.Config.PendingMinInSync,
		Leader:            cluster.Leader,
		Voters:            cluster.Voters,
		Nodes:             cluster.Nodes,
		Partitions:        partitions.Partitions,
		Warnings:          states.Warnings,
		Time:              states.Time,
		LibraryOnly:       answer.libraryOnly,
		WaitingCopies:     moves.waitingCopies(),
		Rebalance:         moves.Rebalance,
	}, nil
}

// progressTimeout is how long a status waits for the progress of a rebalance.
const progressTimeout = 1500 * time.Millisecond

// isReceiving reports whether a running node lacks a planned replica.
func isReceiving(nodes []Node, partitions []Partition) bool {
	for _, p := range partitions {
		for _, id := range p.Desired {
			isAlive := func(n Node) bool { return n.ID == id && n.Alive }
			if !slices.Contains(p.InSync, Member{Node: id}) && slices.ContainsFunc(nodes, isAlive) {
				return true
			}
		}
	}
	return false
}

// pendingMoves is the answer to GET /moves of an application without the store.
type pendingMoves struct {
	api.Progress
	Moves []struct {
		WaitingCopy
		Kind string `json:"kind"`
	} `json:"moves"`
}

func (p pendingMoves) waitingCopies() (waiting []WaitingCopy) {
	for _, move := range p.Moves {
		if move.Kind == "copy" && move.Waiting != "" {
			waiting = append(waiting, move.WaitingCopy)
		}
	}
	return waiting
}

// libraryStates returns what the nodes of an application without the store report.
func (c *Client) libraryStates(ctx context.Context) (_ api.PartitionStates, moves pendingMoves, err error) {
	var health api.Survey
	if err := c.getJSON(ctx, kvwire.PathSurvey, &health); err != nil {
		return api.PartitionStates{}, moves, err
	}
	err = c.getJSON(ctx, "/moves", &moves)
	return health.States, moves, err
}

func (c *Client) getJSON(ctx context.Context, path string, to any) error {
	_, err := c.getAnswer(ctx, path, to)
	return err
}

// getAnswer is like getJSON, and also returns the answer.
func (c *Client) getAnswer(ctx context.Context, path string, to any) (*answer, error) {
	a, err := c.do(ctx, c.reads, http.MethodGet, path, nil, &operation{probe: true, maxAnswer: maxStatusBytes})
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w", http.MethodGet, path, err)
	}
	if err := json.Unmarshal(a.body, to); err != nil {
		return nil, fmt.Errorf("%s %s: %w", http.MethodGet, path, err)
	}
	return a, nil
}

// Health is the state of one partition.
type Health string

const (
	// Healthy: the partition accepts writes, and all its copies are in sync.
	Healthy Health = "healthy"
	// UnderReplicated: the partition accepts writes, but has too few in-sync
	// copies.
	UnderReplicated Health = "under-replicated"
	// Unavailable: the partition accepts no writes. Partition.Blocked has the
	// reason.
	Unavailable Health = "unavailable"
	// Unknown: the control plane has no leader, so the state may be outdated.
	Unknown Health = "unknown"
)

// Health returns the health of one partition of the status. A healthy partition has
// as many in-sync copies as the replication factor, or as there are nodes if these
// are fewer.
func (s *Status) Health(p Partition) Health {
	if s.Leader == "" {
		return Unknown
	}
	alive := make(map[string]bool, len(s.Nodes))
	for _, n := range s.Nodes {
		alive[n.ID] = n.Alive
	}
	inSync := 0
	for _, m := range p.InSync {
		if alive[m.Node] {
			inSync++
		}
	}
	switch {
	case p.Blocked != "" || !alive[p.Primary] || inSync < max(1, s.MinInSync):
		return Unavailable
	case inSync < min(s.ReplicationFactor, len(s.Nodes)):
		return UnderReplicated
	default:
		return Healthy
	}
}
