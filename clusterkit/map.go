package clusterkit

import "github.com/skshohagmiah/clusterkit/clusterkit/topology"

// The types of the cluster map. Package topology documents their fields and methods.
type (
	// Map is an immutable snapshot of the cluster: its configuration, nodes and
	// partitions.
	Map = topology.Map
	// Config is the configuration that all nodes of a cluster share. It is set when the
	// cluster is created.
	Config = topology.Config
	// Node is one member of the cluster. Its IP is the host:port of its HTTP API.
	Node = topology.Node
	// RemovedNode is a node that was permanently removed.
	RemovedNode = topology.RemovedNode
	// Partition is a fixed share of the keys, and says which nodes hold it.
	Partition = topology.Partition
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
