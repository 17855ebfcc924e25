package clusterkit

import (
	"github.com/skshohagmiah/clusterkit/clusterkit/control"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// The types in this file are aliases, whose fields go doc does not show. So the comments list them.

// Config holds the settings that all nodes of a cluster share. It applies when the cluster is
// created, and each field has a default:
//
//	ClusterName       string         // "clusterkit"
//	PartitionCount    int            // 16; it can never change
//	ReplicationFactor int            // 3, including the primary
//	MinInSync         int            // 2, once two replicas exist: how many a write needs at least
//	Hash              string         // HashXX64; only HashCRC16Slots supports a {tag} in keys
//	LeaseDuration     time.Duration  // one second; a failover takes at least that long
//
// The cluster sets PendingMinInSync. [topology.Config] has
// the details.
type Config = topology.Config

// Node is one member of the cluster. Its main fields are:
//
//	ID    string  // its Options.NodeID
//	IP    string  // the host:port of its HTTP API
//	Alive bool    // whether it has a session
//
// [topology.Node] has the others.
type Node = topology.Node

// Partition is a part of the keys, with the nodes that store it. Its main fields are:
//
//	ID      string  // such as "partition-5"
//	Index   int     // its number, here 5
//	Primary string  // the ID of the primary's node, or ""
//	Epoch   uint64  // it rises with each new primary, so it is a fencing token
//
// [topology.Partition] has the others.
type Partition = topology.Partition

// PartitionChange describes a copy of a partition that a node has to make:
//
//	PartitionID string  // such as "partition-5"
//	CopyFrom    *Node   // a node that has all the data, or nil if there is nothing to copy
//	CopyTo      Node    // the node that needs the data
//
// [control.PartitionChange] also explains Index, Epoch, Version, Reason, Member and Attempt.
type PartitionChange = control.PartitionChange

// The other types of the cluster map. Package topology documents their fields and methods.
type (
	// Map is an immutable snapshot of the cluster: its configuration, nodes and
	// partitions.
	Map = topology.Map
	// RemovedNode is a node that was permanently removed.
	RemovedNode = topology.RemovedNode
	// Member identifies one copy of a partition: its node, its store, and the assignment
	// of the partition to that node.
	Member = topology.Member
	// Departure is a copy that has left an in-sync set, and may still answer reads.
	Departure = topology.Departure
	// EligibleReplica is a replica that has left the in-sync set, and has missed no write since.
	EligibleReplica = topology.EligibleReplica
	// Branch records that a primary has continued without the logs of some replicas.
	Branch = topology.Branch
	// Move is one pending change that brings a partition closer to its planned nodes.
	Move = topology.Move
)

// Values of [Config.Hash]. The hash function of a cluster can never be changed.
const (
	// HashXX64 distributes keys by their 64-bit xxHash. It is the default, and ignores hash tags.
	HashXX64 = topology.HashXX64
	// HashCRC16Slots is the hash function of Redis Cluster. Keys with the same "{tag}" share a partition.
	HashCRC16Slots = topology.HashCRC16Slots
)

// MaxPartitions is the highest possible [Config.PartitionCount].
const MaxPartitions = topology.MaxPartitions

// Slot returns the Redis Cluster slot of the key, 0 to 16383.
func Slot(key string) int { return topology.Slot(key) }

// Health describes the state of a cluster, as its map shows it: see [Map.Health].
type Health = topology.Health

// HealthStatus summarizes the [Health] of a cluster.
type HealthStatus = topology.HealthStatus

const (
	// Healthy means that all nodes are up, and all partitions have their in-sync
	// copies.
	Healthy = topology.Healthy
	// Degraded means that all partitions are available, but a node is down or a copy is
	// missing.
	Degraded = topology.Degraded
	// Unavailable means that at least one partition is not available.
	Unavailable = topology.Unavailable
)

// The types below have their fields and values documented in package [control].
type (
	// Event is a change in the cluster, such as a node that joined.
	Event = control.Event
	// EventKind is the kind of an Event.
	EventKind = control.EventKind
	// Changes are the assumptions of a dry run, for example that a node is drained.
	Changes = control.Changes
	// Plan lists the moves that would follow from Changes.
	Plan = control.Plan
	// Step is one change on the way to a Plan.
	Step = control.Step
	// StepKind says what a Step does.
	StepKind = control.StepKind
	// NodeLoad is what a node holds under a Plan.
	NodeLoad = control.NodeLoad
	// Relocation requests that a replica moves to another node.
	Relocation = control.Relocation
	// Relocated is the result of a Relocation.
	Relocated = control.Relocated
	// TransferRequest requests that the primary role moves to another node.
	TransferRequest = control.TransferRequest
	// RebuildReplicaRequest requests that a corrupt replica is replaced.
	RebuildReplicaRequest = control.RebuildReplicaRequest
	// Network opens the connections of a node. A test can replace it.
	Network = control.Network
	// Clock is the source of time for leases. A test can replace it.
	Clock = control.Clock
)

// The values of [EventKind].
const (
	NodeJoined        = control.NodeJoined
	NodeLeft          = control.NodeLeft
	NodeReturned      = control.NodeReturned
	NodeRemoved       = control.NodeRemoved
	RebalanceStarted  = control.RebalanceStarted
	RebalanceFinished = control.RebalanceFinished
	HealthChanged     = control.HealthChanged
)

// The values of [StepKind].
const (
	StepCopy     = control.StepCopy
	StepHandOver = control.StepHandOver
	StepRelease  = control.StepRelease
)
