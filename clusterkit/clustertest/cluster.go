package clustertest

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/test/kit/memnet"
	"github.com/skshohagmiah/clusterkit/test/kit/testdisk"
)

// Config configures a test cluster. The zero value starts three nodes with the defaults
// of clusterkit, except for [ReReplicationDelay].
type Config struct {
	// Nodes is the number of nodes that New starts, named "node-1" and so on. Default
	// 3.
	Nodes int
	// Cluster is the configuration of the new cluster.
	Cluster clusterkit.Config
	// Zones are given to the nodes in turn, in the order in which they are added.
	Zones []string
	// Options may change the options of a node. It is called before each start of a
	// node, when all required fields are set.
	Options func(o *clusterkit.Options)
	// Prepare is called with each new node before it starts. Use it for
	// [clusterkit.ClusterKit.OnPartitionChange]. It is called again for each restart.
	Prepare func(ck *clusterkit.ClusterKit)
	// Open creates the application of a node from its options, before each start. Package
	// kvtest uses it to run the store. Default: a ClusterKit alone.
	Open func(o clusterkit.Options) (Application, error)
	// Timeout limits each wait, and the time that a node has to stop. Default 30 s. A wait
	// takes up to five minutes longer while a node is degraded, so that its probation can end.
	Timeout time.Duration
}

// ReReplicationDelay is the Options.ReReplicationDelay of the nodes, unless
// Config.Options changes it. It is shorter than clusterkit's default, so that tests
// take less time.
const ReReplicationDelay = 5 * time.Second

const (
	defaultNodes   = 3
	defaultTimeout = 30 * time.Second

	httpPort = "8080"
	raftPort = "9001"
)

// Cluster is a cluster that runs in this process. Methods that return nodes or maps may
// be called concurrently, also from hooks. All other methods must be called from the
// goroutine of the test, because they end the test when they fail.
type Cluster struct {
	tb      testing.TB
	config  Config
	dir     string
	network *memnet.Network
	// outside is the host of the test's own clients.
	outside *memnet.Host
	client  *http.Client
	day     *calendar
	// claimed has the variables of the process that the nodes use.
	claimed []*claim

	mu      sync.Mutex
	members map[string]*member
	// started has every node that was ever started, for the end of the test.
	started []*clusterkit.ClusterKit
}

// member is a node over all its starts.
type member struct {
	id, zone string
	dir      string
	clock    *Clock
	disk     *testdisk.Disk
	// process is the present start, and nil while the node is down.
	process *process
}

// New starts a cluster and returns when all its nodes are ready. The cluster is stopped
// at the end of the test.
func New(tb testing.TB, config Config) *Cluster {
	tb.Helper()
	if config.Nodes < 0 {
		tb.Fatalf("clustertest: Config.Nodes is %d: it cannot be negative", config.Nodes)
	}
	if config.Timeout < 0 {
		tb.Fatalf("clustertest: Config.Timeout is %s: it cannot be negative", config.Timeout)
	}
	config.Nodes = cmp.Or(config.Nodes, defaultNodes)
	config.Timeout = cmp.Or(config.Timeout, defaultTimeout)
	if config.Open == nil {
		config.Open = openBareNode
	}
	c := &Cluster{
		tb:      tb,
		config:  config,
		dir:     testdisk.TempDir(tb),
		network: memnet.ForTest(tb),
		day:     new(calendar),
		members: make(map[string]*member),
	}
	c.outside = c.network.Attach(Outside)
	c.client = &http.Client{Transport: &http.Transport{DialContext: c.Dial}}
	tb.Cleanup(c.stopAll)
	for i := range config.Nodes {
		c.Add(fmt.Sprintf("node-%d", i+1))
	}
	c.WaitReady()
	return c
}

// Outside stands for the host of [Cluster.Dial] and [Cluster.HTTPClient] in the faults of links.
const Outside = ""

// Dial connects to a port of a node, such as "node-1:8080", from a host that is no node. It
// works like [net.Dialer.DialContext], and may be called concurrently.
func (c *Cluster) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	return c.outside.DialContext(ctx, network, address)
}

// stopAll ends the test.
func (c *Cluster) stopAll() {
	for _, claimed := range c.claimed {
		defer claimed.release()
	}
	c.network.KillAll()
	for _, id := range c.IDs() {
		if c.Node(id) == nil {
			continue
		}
		if err := c.kill(c.member(id)); err != nil {
			c.tb.Errorf("clustertest: stop %s: %v", id, err)
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), c.config.Timeout)
	defer cancel()
	for _, kit := range c.started {
		// What is left are hooks.
		if err := kit.Shutdown(ctx); err != nil {
			c.tb.Errorf("clustertest: stop %s: %v", kit.GetMyNodeID(), err)
		}
	}
}

func (c *Cluster) member(id string) *member {
	c.tb.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	m := c.members[id]
	if m == nil {
		c.tb.Fatalf("clustertest: there is no node %q: use one of %v", id, slices.Sorted(maps.Keys(c.members)))
	}
	return m
}

func (c *Cluster) running(id string) *member {
	c.tb.Helper()
	m := c.member(id)
	if m.process == nil {
		c.tb.Fatalf("clustertest: %s is already down", id)
	}
	return m
}

func (c *Cluster) down(id string) *member {
	c.tb.Helper()
	m := c.member(id)
	if m.process != nil {
		c.tb.Fatalf("clustertest: %s is running: stop or kill it first", id)
	}
	return m
}
