// Package core is the store without its features: it executes commands on keys, and keeps the keys.
// It joins these packages, which import each other in one direction:
//
//	access > route > replica > execute > txn > command
//
// The core imports no feature. ARCHITECTURE.md lists what it has for particular ones, such as the
// transaction of a script. A feature gets a [Core], and builds on these parts of it:
//
//	to run commands on any keys       [route.Router.Do], [route.Router.Place], [route.Runner.Execute]
//	to read many keys of a partition  [replica.View], which [replica.Replica.Settle] returns
//	to wake up after a write          [replica.Node.OnCommit]
//	to read the log from a position   [engine.Replica.After]
//	to reach another node             [engine.Node.Route] and [engine.Node.Peers]
package core

import (
	"cmp"
	"context"
	"errors"
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/internal/connlimit"
	"github.com/skshohagmiah/clusterkit/internal/memory"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/admission"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/clients"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

// Cluster is the part of the library clusterkit that the store uses: the map that says which node
// has which partition, this node's lease, and the cluster's metadata. A [clusterkit.ClusterKit]
// with Options.ManagedReplication implements it.
type Cluster interface {
	route.Cluster
	SetMetadata(ctx context.Context, key, value string) error
	DeleteMetadata(ctx context.Context, key string) error
	ClusterWarnings() []string
}

// Core holds the running parts of the store on one node: the router, which takes a request to the
// right primary; the replicas, which have the keys; and the engine, which replicates their logs.
// Every feature is built on it. Its fields never change.
type Core struct {
	// ID is the ID of this node, and Dir the directory with its log and data.
	ID, Dir string
	Cluster Cluster

	Router   *route.Router
	Batches  *route.Runner
	Replicas *replica.Node
	Engine   *engine.Node
	// Clients observes the requests of this node's clients, in all APIs.
	Clients *clients.Monitor

	Log *slog.Logger
	// Metrics is where features register their metrics. It puts "kvstore_" before each name.
	Metrics prometheus.Registerer

	// Buffers limits the memory for the input of clients.
	Buffers memory.Buffers

	// Waiters counts the clients that are blocked on this node, for example in BLPOP or for a lock.
	// MaxWaiters is their limit.
	Waiters    *connlimit.Waiters
	MaxWaiters int
}

// Open recovers the log and the data from the disk, and starts the core. The cluster need not have
// been started yet. Open uses it in place of any value in opts.Engine.Cluster. The logger defaults
// to slog.Default, and the metrics to a new registry.
func Open(cluster Cluster, opts replica.Options) (*Core, error) {
	registerer := opts.Engine.Registerer
	if registerer == nil {
		registerer = prometheus.NewRegistry()
	}
	c := &Core{
		ID:      cluster.Self().ID,
		Dir:     opts.Engine.Dir,
		Cluster: cluster,
		Log:     cmp.Or(opts.Engine.Logger, slog.Default()),
		Metrics: prometheus.WrapRegistererWithPrefix("kvstore_", registerer),

		Waiters:    new(connlimit.Waiters),
		MaxWaiters: connlimit.MaxWaiters(),
	}
	opts.Engine.Cluster = cluster
	opts.Engine.Logger = c.Log
	opts.Engine.Registerer = c.Metrics

	var err error
	c.Replicas, err = replica.Open(opts)
	if err != nil {
		return nil, err
	}
	c.Engine = c.Replicas.Engine()
	c.Router, err = route.New(route.Options{
		Cluster:    cluster,
		Replicas:   c.Replicas,
		Logger:     c.Log,
		Registerer: c.Metrics,
		Admission:  c.newAdmission(opts),
	})
	if err != nil {
		return nil, errors.Join(err, c.Replicas.Close())
	}
	c.Clients = clients.New(clients.Options{Node: c.ID, Logger: c.Log, Partition: c.Router.Partition})
	c.Buffers = opts.Buffers
	c.Batches = route.NewRunner(c.Router)
	return c, nil
}

// newAdmission returns the admission controller for what the node can afford.
func (c *Core) newAdmission(opts replica.Options) *admission.Controller {
	large := limits.ForData(min(cmp.Or(opts.Large.DataBytes, limits.MaxData), limits.MaxData))
	large.Node = c.ID
	if large.Lowered {
		c.Log.Info("this node has little memory, and so lower limits for one request: raise MEMORY_BUDGET for the usual ones",
			"data_bytes", opts.Large.DataBytes, "usual_data_bytes", limits.MaxData)
	}
	return admission.New(admission.Config{
		Limits:      &large,
		LargeAtOnce: opts.Large.AtOnce,
		InputBytes:  opts.Buffers.InputQuota,
		ReplyBytes:  opts.QuotaBytes,
		BinaryBytes: opts.Buffers.Limit(),
	})
}

// Map returns the cluster map, which lists the nodes and the replicas of each partition. A node has
// no map while it starts or joins. The error is then an [api.Error] that says why, and can be sent
// to a client.
func (c *Core) Map() (*clusterkit.Map, error) {
	m := c.Cluster.Map()
	if m == nil {
		return nil, route.ErrNoMap(c.Cluster)
	}
	return m, nil
}

// Surveyor returns this node as the sender of a [peer.Survey].
func (c *Core) Surveyor() peer.Surveyor {
	return peer.Surveyor{ID: c.ID, HoldsLease: c.Cluster.HoldsLease(), Client: c.Engine.Peers(), Recover: c.Router.Recover}
}

// Close stops the core. All requests must have ended, and all features must be closed.
func (c *Core) Close() error {
	c.Router.Close()
	return c.Replicas.Close()
}
