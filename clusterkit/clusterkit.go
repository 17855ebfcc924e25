// Package clusterkit is a second import path for the root package of this module. All its names are
// aliases, which [github.com/skshohagmiah/clusterkit] documents. The implementation begins in package control.
package clusterkit

import (
	"context"

	"github.com/skshohagmiah/clusterkit"
)

// The types of the root package.
type (
	// Branch is [clusterkit.Branch].
	Branch = clusterkit.Branch
	// Changes is [clusterkit.Changes].
	Changes = clusterkit.Changes
	// Clock is [clusterkit.Clock].
	Clock = clusterkit.Clock
	// ClusterKit is [clusterkit.ClusterKit].
	ClusterKit = clusterkit.ClusterKit
	// Config is [clusterkit.Config].
	Config = clusterkit.Config
	// DB is [clusterkit.DB].
	DB = clusterkit.DB
	// Departure is [clusterkit.Departure].
	Departure = clusterkit.Departure
	// EligibleReplica is [clusterkit.EligibleReplica].
	EligibleReplica = clusterkit.EligibleReplica
	// Event is [clusterkit.Event].
	Event = clusterkit.Event
	// EventKind is [clusterkit.EventKind].
	EventKind = clusterkit.EventKind
	// ForkOptions is [clusterkit.ForkOptions].
	ForkOptions = clusterkit.ForkOptions
	// Forked is [clusterkit.Forked].
	Forked = clusterkit.Forked
	// Health is [clusterkit.Health].
	Health = clusterkit.Health
	// HealthStatus is [clusterkit.HealthStatus].
	HealthStatus = clusterkit.HealthStatus
	// Item is [clusterkit.Item].
	Item = clusterkit.Item
	// Loss is [clusterkit.Loss].
	Loss = clusterkit.Loss
	// Map is [clusterkit.Map].
	Map = clusterkit.Map
	// Member is [clusterkit.Member].
	Member = clusterkit.Member
	// Move is [clusterkit.Move].
	Move = clusterkit.Move
	// Network is [clusterkit.Network].
	Network = clusterkit.Network
	// Node is [clusterkit.Node].
	Node = clusterkit.Node
	// NodeLoad is [clusterkit.NodeLoad].
	NodeLoad = clusterkit.NodeLoad
	// Options is [clusterkit.Options].
	Options = clusterkit.Options
	// Partition is [clusterkit.Partition].
	Partition = clusterkit.Partition
	// PartitionChange is [clusterkit.PartitionChange].
	PartitionChange = clusterkit.PartitionChange
	// Plan is [clusterkit.Plan].
	Plan = clusterkit.Plan
	// Range is [clusterkit.Range].
	Range = clusterkit.Range
	// RebuildReplicaRequest is [clusterkit.RebuildReplicaRequest].
	RebuildReplicaRequest = clusterkit.RebuildReplicaRequest
	// RecoveredPartition is [clusterkit.RecoveredPartition].
	RecoveredPartition = clusterkit.RecoveredPartition
	// Recovery is [clusterkit.Recovery].
	Recovery = clusterkit.Recovery
	// Relocated is [clusterkit.Relocated].
	Relocated = clusterkit.Relocated
	// Relocation is [clusterkit.Relocation].
	Relocation = clusterkit.Relocation
	// RemovedNode is [clusterkit.RemovedNode].
	RemovedNode = clusterkit.RemovedNode
	// Step is [clusterkit.Step].
	Step = clusterkit.Step
	// StepKind is [clusterkit.StepKind].
	StepKind = clusterkit.StepKind
	// Storage is [clusterkit.Storage].
	Storage = clusterkit.Storage
	// TransferRequest is [clusterkit.TransferRequest].
	TransferRequest = clusterkit.TransferRequest
	// Version is [clusterkit.Version].
	Version = clusterkit.Version
)

// The constants of the root package.
const (
	DefaultClusterName        = clusterkit.DefaultClusterName
	DefaultLeaseDuration      = clusterkit.DefaultLeaseDuration
	DefaultPartitionCount     = clusterkit.DefaultPartitionCount
	DefaultReReplicationDelay = clusterkit.DefaultReReplicationDelay
	DefaultReplicationFactor  = clusterkit.DefaultReplicationFactor
	Degraded                  = clusterkit.Degraded
	EpochMargin               = clusterkit.EpochMargin
	HashCRC16Slots            = clusterkit.HashCRC16Slots
	HashXX64                  = clusterkit.HashXX64
	HealthChanged             = clusterkit.HealthChanged
	Healthy                   = clusterkit.Healthy
	LossLikely                = clusterkit.LossLikely
	LossNone                  = clusterkit.LossNone
	LossPossible              = clusterkit.LossPossible
	LossTotal                 = clusterkit.LossTotal
	MaxPartitions             = clusterkit.MaxPartitions
	NodeJoined                = clusterkit.NodeJoined
	NodeLeft                  = clusterkit.NodeLeft
	NodeRemoved               = clusterkit.NodeRemoved
	NodeReturned              = clusterkit.NodeReturned
	RebalanceFinished         = clusterkit.RebalanceFinished
	RebalanceStarted          = clusterkit.RebalanceStarted
	StepCopy                  = clusterkit.StepCopy
	StepHandOver              = clusterkit.StepHandOver
	StepRelease               = clusterkit.StepRelease
	Unavailable               = clusterkit.Unavailable
)

// The errors of the root package.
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

// The functions of the root package.
var (
	Fork          = clusterkit.Fork
	ForkWith      = clusterkit.ForkWith
	IsNodePath    = clusterkit.IsNodePath
	NewClusterKit = clusterkit.NewClusterKit
	NewDB         = clusterkit.NewDB
	NodePaths     = clusterkit.NodePaths
	OpenAPI       = clusterkit.OpenAPI
	PlanRecovery  = clusterkit.PlanRecovery
	Recover       = clusterkit.Recover
	Run           = clusterkit.Run
	RunCompanion  = clusterkit.RunCompanion
	Slot          = clusterkit.Slot
)

// Endpoint is [clusterkit.Endpoint].
type Endpoint[Request, Response any] = clusterkit.Endpoint[Request, Response]

// NewEndpoint is [clusterkit.NewEndpoint].
func NewEndpoint[Request, Response any](ck *ClusterKit, name string, handler func(context.Context, Request) (Response, error)) *Endpoint[Request, Response] {
	return clusterkit.NewEndpoint(ck, name, handler)
}
