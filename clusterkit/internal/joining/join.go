// Package joining has the messages with which a node asks to join its cluster or returns to it,
// and the rules by which the cluster refuses the node. The rules are pure functions of a request and
// the map. Package membership sends the messages, and acts on the answers.
package joining

import (
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/lease"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/voters"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// JoinTimeout is how long a node waits for the answer to a [JoinRequest].
const JoinTimeout = 5 * time.Second

// JoinCall is the control call that takes a [JoinRequest] to the leader.
var JoinCall = raftnode.NewControlCall[JoinRequest, JoinResponse]("/join")

// JoinRequest asks the cluster to accept a node. Zero fields make no demands on the
// cluster.
type JoinRequest struct {
	// Protocol and OldestProtocol are the latest and the oldest protocol version that the
	// program knows.
	Protocol       int    `json:"protocol"`
	OldestProtocol int    `json:"oldest_protocol,omitempty"`
	NodeID         string `json:"node_id"`
	// Store is the ID of the data directory.
	Store          string `json:"store"`
	RaftAddr       string `json:"raft_addr"`
	HTTPAddr       string `json:"http_addr"`
	ClusterName    string `json:"cluster_name,omitempty"`
	PartitionCount int    `json:"partition_count,omitempty"`
	Hash           string `json:"hash,omitempty"`
	// ClusterUUID is set by a node that was accepted before.
	ClusterUUID string `json:"cluster_uuid,omitempty"`
	// Bootstrap is set by a node that may create a cluster if it finds none.
	Bootstrap bool `json:"bootstrap,omitempty"`
	// Converts is always set. A leader of protocol 6 requires it if its cluster began with release 0.0.1.
	Converts bool `json:"converts,omitempty"`
}

// JoinResponse accepts a node and describes its cluster, or has the code of a refusal.
type JoinResponse struct {
	Code        fault.Code      `json:"code,omitempty"`
	Message     string          `json:"message,omitempty"`
	ClusterUUID string          `json:"cluster_uuid,omitempty"`
	Protocol    int             `json:"protocol,omitempty"`
	Config      topology.Config `json:"config,omitzero"`
	Converted   bool            `json:"converted,omitempty"`
	// Lease is the LeaseDuration of the cluster. It is set with fault.CodeConflict.
	Lease time.Duration `json:"lease_ns,omitempty"`
}

// Err returns the refusal, or nil if the node was accepted.
func (r JoinResponse) Err() error {
	if r.Code == fault.CodeConflict {
		return lease.NodeIDInUse{Reason: r.Message, Lease: r.Lease}
	}
	return fault.FromCode(r.Code, r.Message)
}

// RefusedJoin returns the response that reports the error.
func RefusedJoin(err error) JoinResponse {
	refusal, _ := errors.AsType[lease.NodeIDInUse](err)
	return JoinResponse{Code: fault.CodeOf(err), Message: err.Error(), Lease: refusal.Lease}
}

// Refusal returns why the cluster cannot accept the node, or nil if it can.
func (r JoinRequest) Refusal(m *topology.Map) error {
	if !raftnode.NodeIDPattern.MatchString(r.NodeID) || r.Store == "" || r.RaftAddr == "" {
		return fmt.Errorf("%w: node_id, store and raft_addr are required", fault.ErrBadRequest)
	}
	if err := protocol.Check(m.Protocol, r.OldestProtocol, r.Protocol); err != nil {
		return fmt.Errorf("%w: %w", fault.ErrProtocol, err)
	}
	wanted := topology.Config{ClusterName: r.ClusterName, PartitionCount: r.PartitionCount, Hash: r.Hash}
	if reason := state.ConfigContradiction(wanted, m.Config); reason != "" {
		return fmt.Errorf("%w: %s", fault.ErrJoinRefused, reason)
	}
	if id := raft.ServerID(state.ServerID(r.NodeID, r.Store)); voters.WasRemoved(m, id) {
		return ErrRemoved(id)
	}
	if r.ClusterUUID != "" && r.ClusterUUID != m.ClusterUUID {
		return fmt.Errorf("%w: %s", fault.ErrJoinRefused, OtherCluster(r.ClusterUUID, m.ClusterUUID))
	}
	if n := m.Node(r.NodeID); n != nil && n.Alive && n.RaftID != state.ServerID(r.NodeID, r.Store) {
		return lease.NodeIDInUse{
			Reason: fmt.Sprintf("NodeID %q is used by a running node at %s: give this node another ID", n.ID, n.RaftAddr),
			Lease:  m.Config.LeaseDuration,
		}
	}
	for i := range m.Nodes {
		if reason := r.unreachable(&m.Nodes[i]); reason != "" {
			return fmt.Errorf("%w: %s", fault.ErrJoinRefused, reason)
		}
	}
	return nil
}

// OtherCluster explains the rejection of a node that belongs to another cluster. The text appears in the
// log of the rejected node, so it takes that node's point of view.
func OtherCluster(ofDataDir, atJoinAddr string) string {
	return fmt.Sprintf("DataDir belongs to cluster %s, but JoinAddr points to cluster %s: correct JoinAddr, or join that cluster with an empty DataDir", ofDataDir, atJoinAddr)
}

// unreachable returns why the two nodes could not reach each other, or "" if they may:
// only one of them has a loopback address.
func (r JoinRequest) unreachable(n *topology.Node) string {
	for _, addr := range []struct{ field, own, other string }{
		{"RaftAddr", r.RaftAddr, n.RaftAddr},
		{"HTTPAddr", r.HTTPAddr, n.IP},
	} {
		own, other := raftnode.IsLoopback(addr.own), raftnode.IsLoopback(addr.other)
		switch {
		case n.ID == r.NodeID || addr.own == "" || own == other:
		case own:
			return fmt.Sprintf("%s: %s is a loopback address, which %s at %s cannot reach: set AdvertiseAddr to this host's name or address", addr.field, addr.own, n.ID, addr.other)
		default:
			return fmt.Sprintf("%s: %s advertises the loopback address %s, which this node at %s cannot reach: set AdvertiseAddr on %s first", addr.field, n.ID, addr.other, addr.own, n.ID)
		}
	}
	return ""
}

// ErrRemoved is the refusal of a server that was removed from the cluster.
func ErrRemoved(id raft.ServerID) error {
	return fmt.Errorf("%w: %s was removed from the cluster: start the node with an empty DataDir to let it join again", fault.ErrJoinRefused, id)
}
