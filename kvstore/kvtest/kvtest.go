package kvtest

import (
	"cmp"
	"context"
	"errors"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// Config configures a test cluster. The zero value starts three nodes with the defaults of the store.
type Config struct {
	// Nodes is the number of nodes that New starts, named "node-1" and so on. Default 3. A cluster
	// of one node accepts writes with one copy until others join.
	Nodes int
	// Cluster is the configuration of the new cluster.
	Cluster clusterkit.Config
	// Zones are given to the nodes in turn, in the order in which they are added.
	Zones []string
	// Options may change the options of a node. It is called before each start of a node, when
	// all required fields are set.
	Options func(control *clusterkit.Options, o *kvstore.Options)
	// Open opens the store of a node before each start, and does not start it. It is the place
	// for an application's own setup, such as its routes. It must pass the options on, and may add
	// to them. Default [kvstore.New].
	Open func(control clusterkit.Options, o kvstore.Options) (*kvstore.Store, error)
	// Timeout limits each wait, and the time that a node has to stop. Default 30 s. A wait
	// takes up to five minutes longer while a node is degraded, so that its probation can end.
	Timeout time.Duration
}

const defaultTimeout = 30 * time.Second

// The ports of each node. Its host name is its ID.
const (
	httpPort         = "8080"
	redisPort        = "6379"
	redisClusterPort = "6380"
)

// HTTPAddr returns the address of a node for HTTP and for the Go client.
func HTTPAddr(id string) string { return net.JoinHostPort(id, httpPort) }

// RedisAddr returns the address of a node for Redis clients: see [Cluster.Redis].
func RedisAddr(id string) string { return net.JoinHostPort(id, redisPort) }

// RedisClusterAddr is like [RedisAddr], for Redis Cluster clients.
func RedisClusterAddr(id string) string { return net.JoinHostPort(id, redisClusterPort) }

// Cluster is a [clustertest.Cluster] whose nodes run the store.
type Cluster struct {
	*clustertest.Cluster
	tb      testing.TB
	timeout time.Duration
}

// New starts a cluster, and returns when it is healthy. It is stopped at the end of the test.
func New(tb testing.TB, config Config) *Cluster {
	tb.Helper()
	c := &Cluster{tb: tb, timeout: cmp.Or(config.Timeout, defaultTimeout)}
	c.Cluster = clustertest.New(tb, clustertest.Config{
		Nodes:   config.Nodes,
		Cluster: config.Cluster,
		Zones:   config.Zones,
		Open:    config.openNode,
		Timeout: c.timeout,
	})
	c.WaitHealthy()
	return c
}

// openNode completes the options of a node, and opens its store.
func (config Config) openNode(control clusterkit.Options) (clustertest.Application, error) {
	control.Grow = config.Nodes == 1
	if !control.Grow && control.Config.MinInSync == 0 {
		// Without it, the first node would begin a cluster that grows.
		copies := cmp.Or(control.Config.ReplicationFactor, clusterkit.DefaultReplicationFactor)
		control.Config.MinInSync = min(2, copies)
	}
	o := kvstore.Options{
		RedisAddr:        RedisAddr(control.NodeID),
		RedisClusterAddr: RedisClusterAddr(control.NodeID),
	}
	if config.Options != nil {
		config.Options(&control, &o)
	}
	open := config.Open
	if open == nil {
		open = kvstore.New
	}
	store, err := open(control, o)
	switch {
	case err != nil:
		return nil, err
	case store == nil:
		return nil, errors.New("kvtest: Config.Open has returned neither a store nor an error")
	case store.ClusterKit().Options().Machine.World() == nil:
		return nil, errors.Join(errors.New("kvtest: Config.Open has replaced the options of the node: pass on those that it gets"), store.Close())
	}
	return node{store}, nil
}

// node is a store as a [clustertest.Application].
type node struct{ store *kvstore.Store }

func (n node) ClusterKit() *clusterkit.ClusterKit { return n.store.ClusterKit() }

func (n node) Start() error { return n.store.Serve(context.Background(), kvstore.Listeners{}) }

func (n node) Stop(context.Context) error { return n.store.Close() }

// Store returns the store of a running node, or nil while it is down. It may be called concurrently.
func (c *Cluster) Store(id string) *kvstore.Store {
	n, _ := c.Application(id).(node)
	return n.store
}

// Client returns a new client that is not on any node, and is closed at the end of the test. Its
// endpoints are the given nodes, or all that exist now. If the nodes have a Token, it has all rights.
func (c *Cluster) Client(ids ...string) *client.Client {
	c.tb.Helper()
	var config client.Config
	if running := c.Nodes(); len(running) > 0 {
		config.JoinToken = running[0].Options().Token
	}
	for _, id := range ids {
		c.checkNode(id)
		config.Endpoints = append(config.Endpoints, HTTPAddr(id))
	}
	return c.ClientWith(config)
}

// ClientWith is like [Cluster.Client], with other settings. It fills in only Dial, Endpoints
// and Lifetime.
func (c *Cluster) ClientWith(config client.Config) *client.Client {
	c.tb.Helper()
	if config.Dial == nil {
		config.Dial = c.Dial
	}
	if config.Lifetime == nil {
		config.Lifetime = c.tb.Context()
	}
	if len(config.Endpoints) == 0 {
		for _, id := range c.IDs() {
			config.Endpoints = append(config.Endpoints, HTTPAddr(id))
		}
	}
	kv, err := client.New(config)
	if err != nil {
		c.tb.Fatalf("kvtest: %v", err)
	}
	c.tb.Cleanup(kv.Close)
	return kv
}

// checkNode ends the test if a node does not exist.
func (c *Cluster) checkNode(id string) {
	c.tb.Helper()
	if !slices.Contains(c.IDs(), id) {
		c.tb.Fatalf("kvtest: there is no node %q: use one of %v", id, c.IDs())
	}
}
