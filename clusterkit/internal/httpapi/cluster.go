package httpapi

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/joining"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

type clusterAnswer struct {
	ClusterName string          `json:"cluster_name"`
	ClusterUUID string          `json:"cluster_uuid"`
	Version     uint64          `json:"version"`
	Protocol    int             `json:"protocol"`
	Config      topology.Config `json:"config"`
	// Leader is the ID of the Raft leader, "" if this node knows of none.
	Leader string `json:"leader"`
	// Voters are the IDs of the nodes that vote in Raft.
	Voters []string        `json:"voters"`
	Nodes  []topology.Node `json:"nodes"`
}

func viewCluster(s mapView) any {
	m := s.m
	return clusterAnswer{m.Config.ClusterName, m.ClusterUUID, m.Version, m.Protocol, m.Config, s.leader, s.voters, m.Nodes}
}

// nodeView is a node and what it holds.
type nodeView struct {
	topology.Node
	Roles
}

type nodesAnswer struct {
	Version uint64     `json:"version"`
	Nodes   []nodeView `json:"nodes"`
}

type nodeAnswer struct {
	Version uint64 `json:"version"`
	nodeView
}

func viewNodes(s mapView) any {
	answer := nodesAnswer{s.m.Version, make([]nodeView, len(s.m.Nodes))}
	held := Summarize(s.m).Nodes
	for i, n := range s.m.Nodes {
		answer.Nodes[i] = nodeView{n, held[i].Roles}
	}
	return answer
}

func viewNode(r *http.Request, m *topology.Map) (any, error) {
	n, unknown := state.NodeAt(m, PathVar(r, "id"))
	if n == nil {
		return nil, unknown.Err()
	}
	return nodeAnswer{m.Version, nodeView{*n, RolesOf(m, n.ID)}}, nil
}

type partitionsAnswer struct {
	Version    uint64               `json:"version"`
	Partitions []topology.Partition `json:"partitions"`
}

func viewPartitions(s mapView) any { return partitionsAnswer{s.m.Version, s.m.Partitions} }

func viewStats(s mapView) any { return Summarize(s.m) }

type keyAnswer struct {
	Version   uint64              `json:"version"`
	Key       string              `json:"key"`
	Partition *topology.Partition `json:"partition"`
	Primary   *topology.Node      `json:"primary"`
	Replicas  []topology.Node     `json:"replicas"`
}

func viewKey(r *http.Request, m *topology.Map) (any, error) {
	key := r.URL.Query().Get("key")
	if key == "" {
		return nil, fmt.Errorf("%w: the parameter key is missing or empty: ask for /partitions/key?key=user:1", fault.ErrBadRequest)
	}
	p := &m.Partitions[topology.PartitionOf(m.Config.Hash, key, len(m.Partitions))]
	replicas := state.ReplicasOf(m, p)
	if replicas == nil {
		replicas = []topology.Node{}
	}
	return keyAnswer{m.Version, key, p, m.Node(p.Primary), replicas}, nil
}

type metadataAnswer struct {
	Version  uint64            `json:"version"`
	Metadata map[string]string `json:"metadata"`
}

func viewMetadata(s mapView) any {
	entries := s.m.Metadata
	if entries == nil {
		entries = map[string]string{}
	}
	return metadataAnswer{s.m.Version, entries}
}

type entryAnswer struct {
	Version uint64 `json:"version"`
	Key     string `json:"key"`
	Value   string `json:"value"`
}

func viewEntry(r *http.Request, m *topology.Map) (any, error) {
	key := PathVar(r, "key")
	value, ok := m.Metadata[key]
	if !ok {
		return nil, Error{Code: fault.CodeNotFound, Message: fmt.Sprintf("there is no metadata entry %q", key)}
	}
	return entryAnswer{m.Version, key, value}, nil
}

type leaderAnswer struct {
	Leader   string `json:"leader"`
	RaftAddr string `json:"raft_addr"`
	IsSelf   bool   `json:"is_self"`
}

func (a *API) consensusLeader(w *Responder, _ *http.Request) error {
	id, addr := a.node.LeaderNode()
	if id == "" {
		return fmt.Errorf("%w: this node does not know a leader at the moment", fault.ErrNoLeader)
	}
	return w.JSON(http.StatusOK, leaderAnswer{id, addr, id == a.nodeID})
}

// consensusAnswer is Raft as this node sees it.
type consensusAnswer struct {
	State        string       `json:"state"`
	Term         uint64       `json:"term"`
	LastIndex    uint64       `json:"last_index"`
	CommitIndex  uint64       `json:"commit_index"`
	AppliedIndex uint64       `json:"applied_index"`
	Leader       string       `json:"leader"`
	Servers      []serverView `json:"servers"`
}

type serverView struct {
	ID    raft.ServerID `json:"id"`
	Addr  string        `json:"raft_addr"`
	Voter bool          `json:"voter"`
}

func (a *API) consensusStats(w *Responder, _ *http.Request) error {
	book := a.addressBook
	stats := consensusAnswer{State: "Stopped", Servers: []serverView{}}
	stats.Leader, _ = a.node.LeaderNode()
	if r := book.Raft.Load(); r != nil {
		stats.State, stats.Term = r.State().String(), r.CurrentTerm()
		stats.LastIndex, stats.CommitIndex, stats.AppliedIndex = r.LastIndex(), r.CommitIndex(), r.AppliedIndex()
		for _, s := range r.GetConfiguration().Configuration().Servers {
			addr, err := book.ServerAddr(s.ID)
			if err != nil {
				addr = s.Address
			}
			_, host := raftnode.SplitPeerAddr(string(addr))
			stats.Servers = append(stats.Servers, serverView{ID: s.ID, Addr: host, Voter: s.Suffrage == raft.Voter})
		}
	}
	return w.JSON(http.StatusOK, stats)
}

// join takes the request to the leader. Only a refusal is final.
func (a *API) join(w *Responder, r *http.Request) error {
	var req joining.JoinRequest
	if err := readFromNode(w, r, &req); err != nil {
		return err
	}
	if err := a.gate.SpeaksFor(r, req.NodeID); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), joining.JoinTimeout-time.Second)
	defer cancel()
	resp, err := a.gate.AdmitAnywhere(ctx, req)
	if err == nil {
		err = resp.Err()
	}
	if err != nil {
		return err
	}
	return w.JSON(http.StatusOK, resp)
}

// announce answers a node that knows an HTTP address of this one.
func (a *API) announce(w *Responder, r *http.Request) error {
	var req joining.AnnounceRequest
	if err := readFromNode(w, r, &req); err != nil {
		return err
	}
	if err := a.gate.SpeaksFor(r, req.From.Server); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), joining.AnnounceTimeout)
	defer cancel()
	resp, err := a.gate.HandleAnnouncement(ctx, req)
	if err != nil {
		return err
	}
	return w.JSON(http.StatusOK, resp)
}

// readFromNode decodes what another node has sent, which may have fields that
// this version does not know.
func readFromNode(w *Responder, r *http.Request, into any) error {
	body, err := ReadBody(w, r)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(body, into); err != nil {
		return fmt.Errorf("%w: the body is not a request that nodes send: %w", fault.ErrBadRequest, err)
	}
	return nil
}
