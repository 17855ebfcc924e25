package clusterkit

import "github.com/skshohagmiah/clusterkit/clusterkit"

// The types in this file are aliases, whose fields go doc does not show. So the comments list them.

// Options configure one node. A node of a cluster on one machine needs these fields:
//
//	NodeID    string  // its permanent name, such as "node-1"
//	HTTPAddr  string  // host:port of its HTTP API; ":8080" listens on loopback
//	RaftAddr  string  // host:port for the traffic between nodes, such as ":9001"
//	DataDir   string  // a directory of its own
//	JoinAddr  string  // the HTTP addresses of all nodes, separated by commas
//	Bootstrap bool    // true on one node, which creates the cluster if none exists
//
// Many applications also set:
//
//	Config        *Config       // the partitions and replicas of a new cluster
//	VolatileStore bool          // set it if the application's data is only in memory
//	Token         string        // a shared secret for TLS; required on several machines
//	AdvertiseAddr string        // the host at which others reach a node that listens on 0.0.0.0
//	Zone          string        // the node's failure domain, such as a rack
//	Logger        *slog.Logger  // default: slog.Default()
//
// [clusterkit.Options] has the rules of all fields ("go doc clusterkit/clusterkit.Options"),
// including the others:
//
//   - Placement: Weight, Distant, ReReplicationDelay, Grow, BootstrapPartitionCount
//   - Failover and replication: Companion, ManagedReplication, ExplicitAcknowledge
//   - Names and ports: NodeName, HostNames, Services, ExternalHTTP
//   - Access: GetCertificate, TrustedOrigins, Insecure
//   - Metrics: Registerer, Gatherer
//   - Tests: Network, Clock, Machine
type Options = clusterkit.Options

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
// The cluster sets PendingMinInSync. [github.com/skshohagmiah/clusterkit/clusterkit/topology.Config] has
// the details.
type Config = clusterkit.Config

// Node is one member of the cluster. Its main fields are:
//
//	ID    string  // its Options.NodeID
//	IP    string  // the host:port of its HTTP API
//	Alive bool    // whether it has a session
//
// [clusterkit.Node] has the others.
type Node = clusterkit.Node

// Partition is a part of the keys, with the nodes that store it. Its main fields are:
//
//	ID      string  // such as "partition-5"
//	Index   int     // its number, here 5
//	Primary string  // the ID of the primary's node, or ""
//	Epoch   uint64  // it rises with each new primary, so it is a fencing token
//
// [clusterkit.Partition] has the others.
type Partition = clusterkit.Partition

// PartitionChange describes a copy of a partition that a node has to make:
//
//	PartitionID string  // such as "partition-5"
//	CopyFrom    *Node   // a node that has all the data, or nil if there is nothing to copy
//	CopyTo      Node    // the node that needs the data
//
// [clusterkit.PartitionChange] also explains Index, Epoch, Version, Reason, Member and Attempt.
type PartitionChange = clusterkit.PartitionChange

// The other types of the library.
type (
	// Map is an immutable snapshot of the cluster's state.
	Map = clusterkit.Map
	// Member is one copy of a partition.
	Member = clusterkit.Member
	// Departure is a copy that has left an in-sync set, and may still answer reads.
	Departure = clusterkit.Departure
	// EligibleReplica is a replica that has left the in-sync set, and has missed no write since.
	EligibleReplica = clusterkit.EligibleReplica
	// Branch records that a primary has continued without the logs of some replicas.
	Branch = clusterkit.Branch
	// Health summarizes the state of the cluster according to its map.
	Health = clusterkit.Health
	// HealthStatus is the overall status in a Health.
	HealthStatus = clusterkit.HealthStatus

	// Event is a change in the cluster, such as a node that joined.
	Event = clusterkit.Event
	// EventKind is the kind of an Event.
	EventKind = clusterkit.EventKind

	// Move is a pending change of a partition's nodes.
	Move = clusterkit.Move
	// Changes are the assumptions of a dry run, for example that a node is drained.
	Changes = clusterkit.Changes
	// Plan lists the moves that would follow from Changes.
	Plan = clusterkit.Plan
	// Step is one change on the way to a Plan.
	Step = clusterkit.Step
	// StepKind says what a Step does.
	StepKind = clusterkit.StepKind

	// InSyncChange requests a change of a partition's in-sync set.
	InSyncChange = clusterkit.InSyncChange
	// TransferRequest requests that the primary role moves to another node.
	TransferRequest = clusterkit.TransferRequest
	// RebuildReplicaRequest requests that a damaged copy is replaced.
	RebuildReplicaRequest = clusterkit.RebuildReplicaRequest
)

// The hash functions that map keys to partitions. Only HashCRC16Slots supports hash tags, as in
// "{ann}name". The default, HashXX64, hashes the whole key.
const (
	HashXX64       = clusterkit.HashXX64
	HashCRC16Slots = clusterkit.HashCRC16Slots
)

// The values of [EventKind].
const (
	NodeJoined        = clusterkit.NodeJoined
	NodeLeft          = clusterkit.NodeLeft
	NodeReturned      = clusterkit.NodeReturned
	NodeRemoved       = clusterkit.NodeRemoved
	RebalanceStarted  = clusterkit.RebalanceStarted
	RebalanceFinished = clusterkit.RebalanceFinished
	HealthChanged     = clusterkit.HealthChanged
)

// The values of [StepKind].
const (
	StepCopy     = clusterkit.StepCopy
	StepHandOver = clusterkit.StepHandOver
	StepRelease  = clusterkit.StepRelease
)

// The values of [HealthStatus].
const (
	Healthy     = clusterkit.Healthy
	Degraded    = clusterkit.Degraded
	Unavailable = clusterkit.Unavailable
)

// The errors of the library, for use with [errors.Is].
var (
	ErrDataDir       = clusterkit.ErrDataDir
	ErrDraining      = clusterkit.ErrDraining
	ErrJoinRefused   = clusterkit.ErrJoinRefused
	ErrLastReplica   = clusterkit.ErrLastReplica
	ErrLeft          = clusterkit.ErrLeft
	ErrNoCluster     = clusterkit.ErrNoCluster
	ErrNoLeader      = clusterkit.ErrNoLeader
	ErrNoNode        = clusterkit.ErrNoNode
	ErrNoPartition   = clusterkit.ErrNoPartition
	ErrNotPrimary    = clusterkit.ErrNotPrimary
	ErrNotReady      = clusterkit.ErrNotReady
	ErrOptions       = clusterkit.ErrOptions
	ErrRefused       = clusterkit.ErrRefused
	ErrSecondCluster = clusterkit.ErrSecondCluster
	ErrStale         = clusterkit.ErrStale
	ErrStopped       = clusterkit.ErrStopped
	ErrUnavailable   = clusterkit.ErrUnavailable
	ErrUnknown       = clusterkit.ErrUnknown
)
