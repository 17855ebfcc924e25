// Package state decides what happens to the cluster map. The state machine applies the
// commands that Raft has committed, and each command is a pure function from one map to the
// next. The Raft leader gets its decisions about the placement from here as well.
package state

import (
	"encoding/json"
	"fmt"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// Command is one change of the replicated state: see [Apply].
type Command interface {
	kind() commandKind
	apply(m *topology.Map, term uint64) (*topology.Map, Result)
}

// Apply applies the command to the map. It is a pure function with the same result on every
// node, and returns the same map if nothing changes. The map is nil before the cluster
// exists, and term is the Raft term of the entry.
func Apply(c Command, m *topology.Map, term uint64) (*topology.Map, Result) { return c.apply(m, term) }

// Versioned is a command that is newer than protocol.OldestPeer.
type Versioned interface {
	Command
	// CheckProtocol returns an error while the command must stay out of the Raft log, because it
	// would stop a node with an older program. The map is not nil.
	CheckProtocol(m *topology.Map) error
}

// Result is the outcome of a command.
type Result struct {
	Code    fault.Code `json:"code,omitempty"`
	Message string     `json:"message,omitempty"`
	// Renewed reports for each session of a Renew whether it was renewed.
	Renewed []bool `json:"renewed,omitempty"`
	// Incarnation is the current one of the node, after a Register.
	Incarnation uint64 `json:"incarnation,omitempty"`
	// RolledBack reports that the disk of the registered node was reset to an earlier
	// state.
	RolledBack bool `json:"rolled_back,omitempty"`
	// Commands has the result of each command of a [Batch].
	Commands []Result `json:"commands,omitempty"`
}

// Err returns the error that the outcome stands for, or nil.
func (r Result) Err() error { return fault.FromCode(r.Code, r.Message) }

func refuse(c fault.Code, format string, args ...any) Result {
	return Result{Code: c, Message: fmt.Sprintf(format, args...)}
}

// commandKind identifies a command in the Raft log. The effect of a command is part of its
// format, because all nodes must get the same map from the same log. So a new command, a new
// field, or another effect needs a new protocol version: see package protocol.
type commandKind byte

const (
	kindBootstrap commandKind = iota + 1
	kindRegister
	kindRenew
	kindEndSession
	kindInSync
	kindTransfer
	kindDesire
	kindMoves
	kindAcknowledge
	kindDrain
	kindWeight
	kindRemove
	kindForce
	kindPause
	kindCancel
	kindReplication
	kindMetadata
	kindRebuildReplica
	kindPrepareStop
	kindRelocate
	kindRaiseProtocol
	kindMinInSync
	kindRaiseEpochs
	kindSkipToProtocol
	kindConfirmDepartures
	kindRevokeEligible
	kindReportStorage
	kindInSyncBatch
	kindReportDisk
	kindBatch
	kindResolveMinInSync
)

// commandFormat is the first byte of every encoded command. A node that reads an
// unknown format or kind stops, because its map would differ from the others'.
const commandFormat = 1

// Encode returns the Raft entry of the command.
func Encode(c Command) ([]byte, error) {
	body, err := json.Marshal(c)
	if err != nil {
		return nil, fmt.Errorf("encode command: %w", err)
	}
	return append([]byte{commandFormat, byte(c.kind())}, body...), nil
}

// Decode returns the command of a Raft entry.
func Decode(data []byte) (Command, error) {
	if len(data) < 2 {
		return nil, fmt.Errorf("decode command: %d bytes are too short", len(data))
	}
	if data[0] != commandFormat {
		return nil, fmt.Errorf("decode command: unknown format %d: upgrade this node", data[0])
	}
	return decodeKind(commandKind(data[1]), data[2:])
}

func decodeKind(kind commandKind, body []byte) (Command, error) {
	switch kind {
	case kindBootstrap:
		return decodeBody[Bootstrap](body)
	case kindRegister:
		return decodeBody[Register](body)
	case kindRenew:
		return decodeBody[Renew](body)
	case kindEndSession:
		return decodeBody[EndSession](body)
	case kindInSync:
		return decodeBody[ChangeInSync](body)
	case kindTransfer:
		return decodeBody[Transfer](body)
	case kindDesire:
		return decodeBody[Plan](body)
	case kindMoves:
		return decodeBody[Move](body)
	case kindAcknowledge:
		return decodeBody[Acknowledge](body)
	case kindDrain:
		return decodeBody[Drain](body)
	case kindWeight:
		return decodeBody[SetWeight](body)
	case kindRemove:
		return decodeBody[Remove](body)
	case kindForce:
		return decodeBody[AcceptDataLoss](body)
	case kindPause:
		return decodeBody[Pause](body)
	case kindCancel:
		return decodeBody[CancelMoves](body)
	case kindReplication:
		return decodeBody[SetReplicationFactor](body)
	case kindMetadata:
		return decodeBody[SetMetadata](body)
	case kindRebuildReplica:
		return decodeBody[RebuildReplica](body)
	case kindPrepareStop:
		return decodeBody[PrepareStop](body)
	case kindRelocate:
		return decodeBody[Relocate](body)
	case kindRaiseProtocol:
		return decodeBody[RaiseProtocol](body)
	case kindMinInSync:
		return decodeBody[SetMinInSync](body)
	case kindRaiseEpochs:
		return decodeBody[RaiseEpochs](body)
	case kindSkipToProtocol:
		return decodeBody[SkipToProtocol](body)
	case kindConfirmDepartures:
		return decodeBody[ConfirmDepartures](body)
	case kindRevokeEligible:
		return decodeBody[RevokeEligible](body)
	case kindReportStorage:
		return decodeBody[ReportStorage](body)
	case kindInSyncBatch:
		return decodeInSyncBatch(body)
	case kindBatch:
		return decodeBatch(body)
	case kindResolveMinInSync:
		return decodeBody[ResolveMinInSync](body)
	case kindReportDisk:
		return decodeBody[ReportDisk](body)
	default:
		return nil, fmt.Errorf("decode command: unknown kind %d: upgrade this node", kind)
	}
}

func decodeBody[C Command](body []byte) (Command, error) {
	var c C
	if err := json.Unmarshal(body, &c); err != nil {
		return nil, fmt.Errorf("decode command: %w", err)
	}
	return c, nil
}

// Bootstrap creates the cluster. It has no effect if the cluster exists.
type Bootstrap struct {
	ClusterUUID string          `json:"cluster_uuid"`
	Protocol    int             `json:"protocol"`
	Config      topology.Config `json:"config"`
}

func (Bootstrap) kind() commandKind { return kindBootstrap }

func (c Bootstrap) apply(m *topology.Map, _ uint64) (*topology.Map, Result) {
	switch {
	case m != nil:
		return m, Result{}
	case c.ClusterUUID == "" || c.Config.PartitionCount < 1:
		return nil, refuse(fault.CodeRefused, "a new cluster needs a UUID and at least one partition, not %q and %d", c.ClusterUUID, c.Config.PartitionCount)
	}
	m = &topology.Map{Version: 1, ClusterUUID: c.ClusterUUID, Protocol: c.Protocol, Config: c.Config, Nodes: []topology.Node{}, Partitions: make([]topology.Partition, c.Config.PartitionCount)}
	for i := range m.Partitions {
		m.Partitions[i] = topology.Partition{
			ID: fmt.Sprintf("partition-%d", i), Index: i,
			Members: []topology.Member{}, InSync: []topology.Member{}, Desired: []string{},
			Reason: "not assigned yet",
		}
	}
	return m, Result{}
}

// partitionAt returns the partition if it is assigned, or nil and the refusal.
func partitionAt(m *topology.Map, index int) (*topology.Partition, Result) {
	switch {
	case m == nil:
		return nil, refuse(fault.CodeNoCluster, "")
	case index < 0 || index >= len(m.Partitions):
		return nil, refuse(fault.CodeStale, "there is no partition %d", index)
	case !IsAssigned(&m.Partitions[index]):
		return nil, refuse(fault.CodeStale, "%s is not assigned yet", m.Partitions[index].ID)
	default:
		return &m.Partitions[index], Result{}
	}
}
