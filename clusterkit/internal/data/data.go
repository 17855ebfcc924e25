// Package data connects the application's data to a node. The packages in the folder db copy and replicate
// that data.
//
//   - storage.go sets up CopyPartitions and NewDB, and replicate.go is Replicate.
//   - leftovers.go keeps a new node with old items out of the cluster.
//   - storagecheck.go tells the cluster whether a restarted storage is intact. storagepeers.go and
//     storageblank.go ask the other nodes, and storagewaiver.go ends the wait if no storage is.
//   - seal.go finds out whether anything else has written to the storage, or has replaced it.
//   - stop.go keeps a stop from costing a partition its last replicas, and readiness.go delays the next one.
//   - mininsync.go applies the default of MinInSync.
//   - copyreports.go says how far the copies on this node are.
package data

import (
	"context"
	"fmt"
	"net/http"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/clusterkit/degraded"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/hooks"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/local"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/proposal"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/transport"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/copier"
	"github.com/skshohagmiah/clusterkit/db/follower"
	"github.com/skshohagmiah/clusterkit/db/ledger"
	"github.com/skshohagmiah/clusterkit/internal/machine"
	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// Config is what the data of a node needs from the control plane and the hooks.
type Config struct {
	*local.Node
	Ports    *transport.Ports
	Peers    *peer.Client
	Proposer *proposal.Proposer
	Degraded *degraded.Monitor
	Hooks    *hooks.Runner

	IsPrimary func(*topology.Partition) bool
	LeasedMap func() *topology.Map
	// GiveUp makes IsPrimary false for the rest of an epoch.
	GiveUp func(partition int, epoch uint64)
	// PrepareStop announces that the node is about to stop.
	PrepareStop func(context.Context) error
	// HandleForNodes adds a route for the nodes of this cluster. HandleUpgrade adds one for a request that
	// does not name its cluster.
	HandleForNodes, HandleUpgrade func(pattern string, handler http.Handler)

	// The remaining fields are options of the node.
	Volatile, Managed, ExternalHTTP bool
	Machine                         machine.Machine
	// MinInSync is that of the node's options, or 0.
	MinInSync int
	// Partitions is the number of partitions that a node without a map expects.
	Partitions int
}

// Data is the application's data on one node. Without a storage, it only serves Replicate and reports
// on hooks.
type Data struct {
	Config
	// Failures has the replicas on which writes fail, and Losses the partitions that have restarted empty.
	Failures *appdata.Failures
	Losses   *appdata.Losses

	// sequencer serves the writes of both Replicate and a DB.
	sequencer follower.Sequencer
	// storageCalls counts the goroutines that use the application's Storage outside of hooks.
	storageCalls wait.Group
	// caughtUp is set once the node has had its data after the start.
	caughtUp atomic.Bool
	// resolve is the result of [Data.minInSyncCommand].
	resolve state.ResolveMinInSync

	// swapSeal is nil unless the storage of a DB has a seal.
	swapSeal SealFunc
	// copier and host are nil unless the application has called NewDB or CopyPartitions.
	copier atomic.Pointer[copier.Copier]
	host   atomic.Pointer[follower.Host]
	// db is nil unless the application has called NewDB, and ledger unless that DB has durable storage.
	db     atomic.Pointer[db.DB]
	ledger atomic.Pointer[ledger.Ledger]
}

// New returns the data of a node, which has no storage yet.
func New(config Config) *Data {
	d := &Data{Config: config, Failures: appdata.NewFailures(config.Log), Losses: appdata.NewLosses(config.Log)}
	d.resolve = d.minInSyncCommand()
	return d
}

// HasStorage reports whether the application has called NewDB or CopyPartitions.
func (d *Data) HasStorage() bool { return d.copier.Load() != nil }

// HasDB reports whether the application has called NewDB.
func (d *Data) HasDB() bool { return d.db.Load() != nil }

// Handle adds the control calls.
func (d *Data) Handle(mux *http.ServeMux) {
	mux.Handle(evidenceCall.Pattern(), evidenceCall.Serve(d.serveEvidence))
}

// Start lets the copier follow the rate limit in the map, and resolves MinInSync.
func (d *Data) Start() {
	if !d.Managed && (d.HasStorage() || d.resolve.KeepOne) {
		d.Life.Go(func() { d.keepResolvingMinInSync(d.Life.InCluster()) })
	}
	if c := d.copier.Load(); c != nil {
		d.Life.Go(func() { c.Run(d.Life.Running()) })
	}
}

// Close closes the files in the data directory, after the node's goroutines have ended.
func (d *Data) Close() error {
	if l := d.ledger.Load(); l != nil {
		return l.Close()
	}
	return nil
}

// AwaitStorage waits after the stop for the calls of the storage, so that the application can close it.
func (d *Data) AwaitStorage(ctx context.Context) error {
	if err := d.storageCalls.Wait(ctx); err != nil {
		return fmt.Errorf("a function of the Storage has not returned: %w", err)
	}
	return nil
}

// CheckSetMetadata rejects an entry of the metadata that the library could not use.
func (d *Data) CheckSetMetadata(key, value string) error { return d.checkThrottle(key, value) }

// CheckDeleteMetadata rejects the deletion of an entry that a DB still needs.
func (d *Data) CheckDeleteMetadata(key string) error {
	return db.CheckDeleteMetadata(d.Map(), key)
}
