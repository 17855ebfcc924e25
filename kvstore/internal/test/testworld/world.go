// Package testworld starts whole nodes for the tests of kvstore, conformance and scenarios. It
// adds to package kvtest what only the store's own tests need: raw connections, the log and the
// metrics of a node, and real sockets.
package testworld

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/machine"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/freeport"
)

// World is one node of a [kvtest.Cluster], as its clients and its operator see it.
type World struct {
	*kvstore.Node
	T          *testing.T
	Cluster    *kvtest.Cluster
	Store      *kvstore.Store
	ClusterKit *clusterkit.ClusterKit

	HTTPAddr, RedisAddr string
	Dial                dialer
	// warnings has the warnings and errors of all nodes.
	warnings *logBuffer
}

type dialer func(ctx context.Context, network, address string) (net.Conn, error)

// Option changes the options of each node.
type Option func(*clusterkit.Options, *kvstore.Options)

// WithToken gives the cluster users.
func WithToken(token string) Option {
	return func(control *clusterkit.Options, _ *kvstore.Options) { control.Token = token }
}

// OnLoopback puts the nodes on real sockets, which other programs and the event loop need. The
// test cannot run in a bubble then, and faults of the network have no effect.
func OnLoopback(t *testing.T) Option {
	var first string
	return func(control *clusterkit.Options, o *kvstore.Options) {
		control.Network = nil
		control.HTTPAddr = freeport.Addr(t)
		control.RaftAddr = freeport.Addr(t)
		control.JoinAddr = first
		o.RedisAddr = freeport.Addr(t)
		o.RedisClusterAddr = freeport.Addr(t)
		if first == "" {
			first = control.HTTPAddr
		}
	}
}

// Alone is the configuration of a cluster of one node.
var Alone = clusterkit.Config{PartitionCount: 4, ReplicationFactor: 1, MinInSync: 1}

// Start starts a cluster of one node.
func Start(t *testing.T, options ...Option) *World {
	t.Helper()
	return StartCluster(t, kvtest.Config{Nodes: 1, Cluster: Alone}, options...)[0]
}

// StartThree starts a cluster of three nodes. Each is the primary of two partitions.
func StartThree(t *testing.T, options ...Option) []*World {
	t.Helper()
	nodes := StartCluster(t, kvtest.Config{Cluster: clusterkit.Config{PartitionCount: 6}}, options...)
	for _, w := range nodes {
		w.ForbidPanics()
	}
	return nodes
}

// StartCluster returns when all partitions are served. The first node must close without an
// error at the end of the test.
func StartCluster(t *testing.T, config kvtest.Config, options ...Option) []*World {
	t.Helper()
	warnings := new(logBuffer)
	config.Options = func(control *clusterkit.Options, o *kvstore.Options) {
		recorder := slog.NewTextHandler(warnings, &slog.HandlerOptions{Level: slog.LevelWarn})
		control.Logger = slog.New(slog.NewMultiHandler(control.Logger.Handler(), recorder))
		control.Registerer = prometheus.NewRegistry()
		control.Grow = false
		o.AllowFlush = true
		for _, change := range options {
			change(control, o)
		}
	}
	c := NewCluster(t, config)
	var nodes []*World
	for _, id := range c.IDs() {
		w := c.World(id)
		w.warnings = warnings
		nodes = append(nodes, w)
	}
	t.Cleanup(func() { must(t, nodes[0].Store.Close()) })
	share := float64(len(c.Map().Partitions) / len(nodes))
	if share == 0 { // some nodes lead no partition
		c.WaitHealthy()
		return nodes
	}
	for _, w := range nodes {
		await.True(t, "the partitions of each node", func() bool { return w.Metric("kvstore_partitions_served") == share })
	}
	return nodes
}

// WorldOf returns a running node.
func WorldOf(t *testing.T, c *kvtest.Cluster, id string) *World {
	store := c.Store(id)
	w := &World{Node: store.Node(), T: t, Cluster: c, Store: store, ClusterKit: store.ClusterKit(), Dial: c.Dial}
	control := w.ClusterKit.Options()
	w.HTTPAddr = control.HTTPAddr
	w.RedisAddr = control.Services[kvstore.RedisService]
	// The type of the network does not show [OnLoopback], because a test may wrap the one in memory.
	if addr, err := netip.ParseAddrPort(w.HTTPAddr); err == nil && addr.Addr().IsLoopback() {
		w.Dial = machine.TCP{}.DialContext
	}
	return w
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
