package httpapi

import (
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/joining"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// SchemaTypes returns a value of the Go type of each schema in openapi.json, by the schema's name.
func SchemaTypes() map[string]any {
	return map[string]any{
		"Config": topology.Config{}, "Node": topology.Node{}, "NodeView": nodeView{}, "Member": topology.Member{}, "Partition": topology.Partition{},
		"Cluster": clusterAnswer{}, "Nodes": nodesAnswer{}, "NodeAnswer": nodeAnswer{}, "Partitions": partitionsAnswer{},
		"NodeStats": NodeStats{}, "Stats": PartitionStats{}, "Key": keyAnswer{}, "Move": topology.Move{}, "Moves": movesAnswer{},
		"Changes": Changes{}, "PlannedStep": plannedStep{}, "NodeLoad": NodeLoad{}, "Plan": planAnswer{},
		"Metadata": metadataAnswer{}, "MetadataEntry": entryAnswer{}, "Draining": drainingAnswer{}, "Leader": leaderAnswer{},
		"RaftServer": serverView{}, "Consensus": consensusAnswer{}, "Check": Check{}, "Probe": probeAnswer{},
		"Health": healthAnswer{}, "Copy": CopyStats{}, "JoinRequest": joining.JoinRequest{}, "Error": ErrorBody{},
		"Relocation": state.Relocation{}, "Relocated": Relocated{},
		"Survey": surveyAnswer{}, "PartitionState": partitionState{}, "NodeState": nodeState{}, "Warning": warning{},
		"Announcement": raftnode.Announcement{}, "AnnounceRequest": joining.AnnounceRequest{},
		"AnnounceAnswer": struct {
			Known  []raftnode.Announcement `json:"known,omitempty"`
			Log    raftnode.LogEnd         `json:"log,omitzero"`
			Vacant bool                    `json:"vacant,omitempty"`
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
