package joining

import (
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// AnnounceTimeout is how long a node waits for the answer to an [AnnounceRequest].
const AnnounceTimeout = 2 * time.Second

// AnnounceCall is the control call that takes an [AnnounceRequest] to any node.
var AnnounceCall = raftnode.NewControlCall[AnnounceRequest, AnnounceResponse]("/announce")

// AnnounceRequest tells other nodes the address of a node without a lease. The node has
// started or was cut off, and the others may have moved as well.
type AnnounceRequest struct {
	ClusterUUID string                `json:"cluster_uuid"`
	From        raftnode.Announcement `json:"from"`
	// Log is the end of the Raft log of that node.
	Log raftnode.LogEnd `json:"log,omitzero"`
	// Relayed is true if another node forwards the announcement to the leader.
	Relayed bool `json:"relayed,omitempty"`
	// Claim names the process that sends the request.
	Claim Claim `json:"claim,omitzero"`
}

// AnnounceResponse contains the addresses that the other node knows.
type AnnounceResponse struct {
	Code    fault.Code              `json:"code,omitempty"`
	Message string                  `json:"message,omitempty"`
	Known   []raftnode.Announcement `json:"known,omitempty"`
	// Log is the end of the Raft log of the node that answers.
	Log raftnode.LogEnd `json:"log,omitzero"`
	// Vacant is true if that node knows that no other process holds the claimed session.
	Vacant bool `json:"vacant,omitempty"`
}
