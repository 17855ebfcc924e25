package httpapi

import (
	"context"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/joining"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/diagnostic"
)

// Config has all that the handlers need of a node. The methods of its interfaces may be called
// concurrently. Package control implements them, and the root package explains the public ones under the
// same names.
type Config struct {
	NodeID   string
	Node     Node
	Checks   Checks
	Operator Operator
	Gate     Gate
	// AddressBook has the Raft servers.
	AddressBook *raftnode.AddressBook
	// Client asks other nodes for their health.
	Client *peer.Client
	// Gatherer is the source of GET /metrics. If it is nil, that route does not exist.
	Gatherer prometheus.Gatherer
	// Settings are reported for debug bundles.
	Settings *diagnostic.Settings
}

// Node is what the node knows of itself and of its cluster. No method blocks.
type Node interface {
	// Map returns nil until the node has a map.
	Map() *topology.Map
	Self() topology.Node
	Nameplate() Nameplate
	// LeaderNode returns the ID and the Raft address of the leader, or "" if the node knows of none.
	LeaderNode() (id, addr string)
	// CheckMajority returns an error while the node has no lease and reaches too few voters.
	CheckMajority() error
	// OwnCopies returns the copies that hooks are making on this node.
	OwnCopies() []CopyStats
	// Intake returns what the copier has received in the current rebalance, or nil if there is neither.
	Intake() *migration.Intake
	// HasCopier reports whether the application lets the library make its copies.
	HasCopier() bool
}

// Checks are the results that /livez, /readyz and /health/detailed report. No method blocks.
type Checks interface {
	HoldsLease() bool
	// CheckMembership fails if the node can no longer be part of the cluster.
	CheckMembership() Check
	// Readiness returns all checks that the node must pass to get requests.
	Readiness() []Check
	// HealthWarnings returns the problems of this node, and then ClusterWarnings.
	HealthWarnings() []string
	ClusterWarnings() []string
	// DegradedReason returns why a running node is degraded, or "".
	DegradedReason(nodeID string) string
}

// Operator makes the changes that operators ask for. Each method has one route.
type Operator interface {
	SetReplicationFactor(ctx context.Context, copies int) error
	SetMinInSync(ctx context.Context, copies int) error
	RaiseEpochs(ctx context.Context, minEpoch uint64) error

	Drain(ctx context.Context, nodeID string) error
	Undrain(ctx context.Context, nodeID string) error
	SetWeight(ctx context.Context, nodeID string, weight int) error
	Remove(ctx context.Context, nodeID string) error
	Decommission(ctx context.Context, nodeID string) error
	// Depart decommissions this node, and leaves it to the application to stop it.
	Depart(ctx context.Context) error

	AcceptDataLoss(ctx context.Context, partition int, epoch uint64, nodeID string) error
	// AcknowledgeReplica completes the copy that hooks have made on a node.
	AcknowledgeReplica(ctx context.Context, p *topology.Partition, nodeID string) error
	Relocate(ctx context.Context, partition int, r state.Relocation) (Relocated, error)

	PauseMoves(ctx context.Context) error
	ResumeMoves(ctx context.Context) error
	CancelMoves(ctx context.Context, partitions ...int) error
	DryRun(changes Changes) (Plan, error)

	SetMetadata(ctx context.Context, key, value string) error
	DeleteMetadata(ctx context.Context, key string) error
}

// Gate decides which clients may use a route, and which nodes may enter the cluster.
type Gate interface {
	// Check returns an error unless the sender of the request may use the route with this path.
	Check(path string, r *http.Request) error
	// SpeaksFor returns an error if a node has sent the request in the name of another server.
	SpeaksFor(r *http.Request, server string) error
	// AdmitAnywhere takes a request to join to the Raft leader, which may be this node.
	AdmitAnywhere(ctx context.Context, req joining.JoinRequest) (joining.JoinResponse, error)
	// HandleAnnouncement records the address of a node, and returns the addresses that this one knows.
	HandleAnnouncement(ctx context.Context, req joining.AnnounceRequest) (joining.AnnounceResponse, error)
}
