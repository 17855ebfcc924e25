// Package kvtest runs real nodes of the store inside one test, on virtual time. It is
// [clustertest] with a [kvstore.Store] on each node, so it has the same faults and waits.
//
//	func TestFailover(t *testing.T) {
//		synctest.Test(t, func(t *testing.T) {
//			c := kvtest.New(t, kvtest.Config{})
//			kv := c.Client()
//			kv.Set(t.Context(), "greeting", []byte("hello"))
//			c.Kill(c.WaitPrimary("greeting"))
//			item, err := kv.Get(t.Context(), "greeting")
//			...
//		})
//	}
package kvtest

import (
	"cmp"
	"context"
	"net"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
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
	// for an application's own setup. Default [kvstore.New].
	Open func(control clusterkit.Options, o kvstore.Options) (*kvstore.Store, error)
	// Timeout limits each wait, and the time that a node has to stop. Default 30 s.
	Timeout time.Duration
}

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
	tb testing.TB
}

// New starts a cluster, and returns when it is healthy. It is stopped at the end of the test.
func New(tb testing.TB, config Config) *Cluster {
	tb.Helper()
	c := &Cluster{tb: tb}
	c.Cluster = clustertest.New(tb, clustertest.Config{
		Nodes:   config.Nodes,
		Cluster: config.Cluster,
		Zones:   config.Zones,
		Open:    config.openNode,
		Timeout: config.Timeout,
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
	if err != nil {
		return nil, err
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
// endpoints are the given nodes, or all that exist now.
func (c *Cluster) Client(ids ...string) *client.Client {
	c.tb.Helper()
	var config client.Config
	for _, id := range ids {
		config.Endpoints = append(config.Endpoints, HTTPAddr(id))
	}
	return c.ClientWith(config)
}

// ClientWith is like [Cluster.Client], with other settings. It fills in Dial and Endpoints.
func (c *Cluster) ClientWith(config client.Config) *client.Client {
	c.tb.Helper()
	if config.Dial == nil {
		config.Dial = c.Dial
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
