// Package core is the store without its features: it executes commands on keys, and keeps the keys.
// Its packages import each other in one direction:
//
//	route > replica > primary > txn > execute > command
//
// The core names no feature. A feature gets a [Core], and builds on these parts of it:
//
//	to run commands on any keys       [route.Router.Do], [route.Router.Place], [route.Router.Execute]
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

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/connlimit"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
)

// Cluster is the part of the control plane that the store uses. A
// [clusterkit.ClusterKit] with Options.ManagedReplication implements it.
type Cluster interface {
	route.Cluster
	SetMetadata(ctx context.Context, key, value string) error
	DeleteMetadata(ctx context.Context, key string) error
	ClusterWarnings() []string
}

// Core is the core of one node. Its fields never change.
type Core struct {
	// ID is the ID of this node, and Dir the directory with its log and data.
	ID, Dir string
	Cluster Cluster

	Router   *route.Router
	Replicas *replica.Node
	Engine   *engine.Node

	Log *slog.Logger
	// Metrics adds "kvstore_" to the names of the metrics.
	Metrics prometheus.Registerer

	// Waiters counts the clients that wait on this node, up to [Core.MaxWaiters].
	Waiters    *connlimit.Waiters
	maxWaiters int
}

// Open recovers the log and the data, and starts the core. The cluster may be started later. It
// replaces opts.Engine.Cluster. The logger defaults to slog.Default, and the metrics to a registry of
// this node.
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
		maxWaiters: connlimit.MaxWaiters(),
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
	})
	if err != nil {
		return nil, errors.Join(err, c.Replicas.Close())
	}
	return c, nil
}

// Map returns the cluster map. The error, of package api, says why the node has none yet.
func (c *Core) Map() (*clusterkit.Map, error) {
	m := c.Cluster.Map()
	if m == nil {
		return nil, route.ErrNoMap(c.Cluster)
	}
	return m, nil
}

// Close stops the core. All requests must have ended, and all features must be closed.
func (c *Core) Close() error {
	c.Router.Close()
	return c.Replicas.Close()
}
