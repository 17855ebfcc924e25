package httpapi

import (
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/control/addresses"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/control/admission"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/control/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/control/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/control/status"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/migration"
)

// SchemaTypes returns a value of the Go type of each schema in openapi.json, by the schema's name.
func SchemaTypes() map[string]any {
	return map[string]any{
		"Config": topology.Config{}, "Node": topology.Node{}, "NodeView": nodeView{}, "Member": topology.Member{}, "Partition": topology.Partition{},
		"Cluster": clusterAnswer{}, "Nodes": nodesAnswer{}, "NodeAnswer": nodeAnswer{}, "Partitions": partitionsAnswer{},
		"NodeStats": status.NodeStats{}, "Stats": status.PartitionStats{}, "Key": keyAnswer{}, "Move": topology.Move{}, "Moves": movesAnswer{},
		"Changes": Changes{}, "PlannedStep": plannedStep{}, "NodeLoad": NodeLoad{}, "Plan": planAnswer{},
		"Metadata": metadataAnswer{}, "MetadataEntry": entryAnswer{}, "Draining": drainingAnswer{}, "Leader": leaderAnswer{},
		"RaftServer": serverView{}, "Consensus": consensusAnswer{}, "Check": Check{}, "Probe": probeAnswer{},
		"Health": healthAnswer{}, "Copy": status.CopyStats{}, "JoinRequest": admission.JoinRequest{}, "Error": ErrorBody{},
		"Relocation": state.Relocation{}, "Relocated": Relocated{},
		"Survey": surveyAnswer{}, "PartitionState": partitionState{}, "NodeState": nodeState{}, "Warning": warning{},
		"Announcement": addresses.Announcement{}, "AnnounceRequest": admission.AnnounceRequest{},
		"AnnounceAnswer": struct {
			Known  []addresses.Announcement `json:"known,omitempty"`
			Log    raftnode.LogEnd          `json:"log,omitzero"`
			Vacant bool                     `json:"vacant,omitempty"`
		}{},
		"LogEnd": raftnode.LogEnd{}, "CopyReport": migration.Report{},
		"JoinAnswer": struct {
			ClusterUUID string          `json:"cluster_uuid"`
			Protocol    int             `json:"protocol"`
			Config      topology.Config `json:"config"`
			Converted   bool            `json:"converted,omitempty"`
		}{},
	}
}
