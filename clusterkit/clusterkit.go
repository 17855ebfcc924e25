// Package clusterkit is a second import path for the root package of this module. All its names are
// aliases, which [github.com/skshohagmiah/clusterkit] documents. The implementation begins in package control.
package clusterkit

import (
	"context"

	"github.com/skshohagmiah/clusterkit"
)

// The types of the root package.
type (
	Branch                = clusterkit.Branch
	Changes               = clusterkit.Changes
	Clock                 = clusterkit.Clock
	ClusterKit            = clusterkit.ClusterKit
	Config                = clusterkit.Config
	DB                    = clusterkit.DB
	Departure             = clusterkit.Departure
	EligibleReplica       = clusterkit.EligibleReplica
	Event                 = clusterkit.Event
	EventKind             = clusterkit.EventKind
	ForkOptions           = clusterkit.ForkOptions
	Forked                = clusterkit.Forked
	Health                = clusterkit.Health
	HealthStatus          = clusterkit.HealthStatus
	Item                  = clusterkit.Item
	Loss                  = clusterkit.Loss
	Map                   = clusterkit.Map
	Member                = clusterkit.Member
	Move                  = clusterkit.Move
	Network               = clusterkit.Network
	Node                  = clusterkit.Node
	NodeLoad              = clusterkit.NodeLoad
	Options               = clusterkit.Options
	Partition             = clusterkit.Partition
	PartitionChange       = clusterkit.PartitionChange
	Plan                  = clusterkit.Plan
	Range                 = clusterkit.Range
	RebuildReplicaRequest = clusterkit.RebuildReplicaRequest
	RecoveredPartition    = clusterkit.RecoveredPartition
	Recovery              = clusterkit.Recovery
	Relocated             = clusterkit.Relocated
	Relocation            = clusterkit.Relocation
	RemovedNode           = clusterkit.RemovedNode
	Step                  = clusterkit.Step
	StepKind              = clusterkit.StepKind
	Storage               = clusterkit.Storage
	TransferRequest       = clusterkit.TransferRequest
	Version               = clusterkit.Version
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
