// Package state decides what happens to the cluster map. The state machine applies the
// commands that Raft has committed, and each command is a pure function from one map to the
// next. The Raft leader gets its decisions about the placement from here as well.
package state

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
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

// Versioned is a command that not all protocol versions have.
type Versioned interface {
	Command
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
	// Changes has the result of each change of an [InSyncBatch].
	Changes []Result `json:"changes,omitempty"`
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
	switch kind := commandKind(data[1]); kind {
	case kindBootstrap:
		return decodeBody[Bootstrap](data[2:])
	case kindRegister:
		return decodeBody[Register](data[2:])
	case kindRenew:
		return decodeBody[Renew](data[2:])
	case kindEndSession:
		return decodeBody[EndSession](data[2:])
	case kindInSync:
		return decodeBody[ChangeInSync](data[2:])
	case kindTransfer:
		return decodeBody[Transfer](data[2:])
	case kindDesire:
		return decodeBody[Plan](data[2:])
	case kindMoves:
		return decodeBody[Move](data[2:])
	case kindAcknowledge:
		return decodeBody[Acknowledge](data[2:])
	case kindDrain:
		return decodeBody[Drain](data[2:])
	case kindWeight:
		return decodeBody[SetWeight](data[2:])
	case kindRemove:
		return decodeBody[Remove](data[2:])
	case kindForce:
		return decodeBody[AcceptDataLoss](data[2:])
	case kindPause:
		return decodeBody[Pause](data[2:])
	case kindCancel:
		return decodeBody[CancelMoves](data[2:])
	case kindReplication:
		return decodeBody[SetReplicationFactor](data[2:])
	case kindMetadata:
		return decodeBody[SetMetadata](data[2:])
	case kindRebuildReplica:
		return decodeBody[RebuildReplica](data[2:])
	case kindPrepareStop:
		return decodeBody[PrepareStop](data[2:])
	case kindRelocate:
		return decodeBody[Relocate](data[2:])
	case kindRaiseProtocol:
		return decodeBody[RaiseProtocol](data[2:])
	case kindMinInSync:
		return decodeBody[SetMinInSync](data[2:])
	case kindRaiseEpochs:
		return decodeBody[RaiseEpochs](data[2:])
	case kindSkipToProtocol:
		return decodeBody[SkipToProtocol](data[2:])
	case kindConfirmDepartures:
		return decodeBody[ConfirmDepartures](data[2:])
	case kindRevokeEligible:
		return decodeBody[RevokeEligible](data[2:])
	case kindReportStorage:
		return decodeBody[ReportStorage](data[2:])
	case kindInSyncBatch:
		return decodeBody[InSyncBatch](data[2:])
	case kindReportDisk:
		return decodeBody[ReportDisk](data[2:])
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

// TransferRequest is clusterkit.TransferRequest.
type TransferRequest struct {
	Partition int    `json:"partition"`
	Epoch     uint64 `json:"epoch"`
	From      string `json:"from"`
	To        string `json:"to"`
	After     uint64 `json:"after,omitempty"`
}

// maxEpochLead limits how far TransferRequest.After may be ahead.
const maxEpochLead = 1 << 21

// Transfer hands the primary role over.
type Transfer struct{ TransferRequest }

func (Transfer) kind() commandKind { return kindTransfer }

// apply elects another copy if To can no longer be the primary. From has already
// stopped, so the partition needs a primary.
func (c Transfer) apply(m *topology.Map, _ uint64) (*topology.Map, Result) {
	p, bad := partitionAt(m, c.Partition)
	if p == nil {
		return m, bad
	}
	if p.Epoch != c.Epoch || p.Primary != c.From {
		return m, refuse(fault.CodeStale, "%s is at epoch %d with primary %q, not at epoch %d with primary %q", p.ID, p.Epoch, p.Primary, c.Epoch, c.From)
	}
	if c.After > p.Epoch && c.After-p.Epoch > maxEpochLead {
		return m, refuse(fault.CodeBadRequest, "%s is at epoch %d, so %d cannot be right", p.ID, p.Epoch, c.After)
	}
	e := newEdit(m)
	if !e.elect(c.Partition, c.To, "handed over by "+c.From) {
		return m, refuse(fault.CodeStale, "no node with an in-sync copy of %s is up", p.ID)
	}
	if changed := e.partition(c.Partition); changed.Epoch <= c.After {
		changed.Epoch = c.After + 1
	}
	return e.result(), Result{}
}

// RebuildReplicaRequest is clusterkit.RebuildReplicaRequest.
type RebuildReplicaRequest struct {
	Partition int             `json:"partition"`
	Epoch     uint64          `json:"epoch"`
	Member    topology.Member `json:"member"`
}

// RebuildReplica replaces a damaged copy with a new one. It is refused if no
// other in-sync copy is up, because the damaged copy may then have the only data.
type RebuildReplica struct {
	RebuildReplicaRequest
	// Degraded is set if the replica is intact, and its node is degraded. It needs protocol.DegradedNodes.
	Degraded bool `json:"degraded,omitempty"`
}

func (RebuildReplica) kind() commandKind { return kindRebuildReplica }

func (c RebuildReplica) apply(m *topology.Map, _ uint64) (*topology.Map, Result) {
	p, bad := partitionAt(m, c.Partition)
	if p == nil {
		return m, bad
	}
	if p.Epoch != c.Epoch || !p.IsMember(c.Member) {
		return m, refuse(fault.CodeStale, "%s is at epoch %d, not %d, or has no copy on %s with this store and incarnation", p.ID, p.Epoch, c.Epoch, c.Member.Node)
	}
	if !slices.ContainsFunc(withoutMember(p.InSync, c.Member), m.Present) {
		return m, refuse(fault.CodeStale, "no other node with a complete copy of %s is up", p.ID)
	}
	if IsLastToStay(m, p, c.Member) {
		return m, refuse(fault.CodeStale, "the other in-sync replicas of %s are in the memory of stopping nodes", p.ID)
	}
	reason := "the copy on " + c.Member.Node + " is damaged"
	if c.Degraded {
		reason = c.Member.Node + " is degraded"
	}
	e := newEdit(m)
	e.rebuildReplica(c.Partition, c.Member, reason)
	e.removeEligible(c.Partition, onStore(c.Member.Store))
	if p.Primary == c.Member.Node {
		e.elect(c.Partition, topology.PlannedPrimary(p), reason)
	}
	return e.result(), Result{}
}

// Acknowledge adds a copy to the in-sync set after its hooks have copied the
// data.
type Acknowledge struct {
	Partition int             `json:"partition"`
	Member    topology.Member `json:"member"`
}

func (Acknowledge) kind() commandKind { return kindAcknowledge }

func (c Acknowledge) apply(m *topology.Map, _ uint64) (*topology.Map, Result) {
	p, bad := partitionAt(m, c.Partition)
	switch {
	case p == nil:
		return m, bad
	case p.IsInSync(c.Member):
		return m, Result{}
	case !p.IsMember(c.Member) || !m.Present(c.Member):
		return m, refuse(fault.CodeStale, "%s is down, or has no copy of %s with this store and incarnation", c.Member.Node, p.ID)
	}
	e := newEdit(m)
	changed := e.partition(c.Partition)
	touch(changed, "copied to "+c.Member.Node)
	changed.InSync = append(slices.Clone(changed.InSync), c.Member)
	// If all complete copies are down or lost, this copy becomes the primary.
	e.electMissing("copied to " + c.Member.Node)
	e.dropAbsentFromNewEpochs()
	return e.result(), Result{}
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
