// Package localcluster is the one harness for real processes. It runs a cluster of kvnode on this
// machine, for the load tester and the system tests. It starts, stops, kills and pauses the nodes, and
// waits for the health of the cluster. For comparisons, it also runs Redis, Valkey and etcd.
//
// By default, the nodes share the loopback interface and a directory. [Options] can give each node a
// network namespace and a disk of its own, so that those can fail, or a container.
//
// It ends only processes that it started. On Linux, these also end when the
// process that uses this package dies, unless they run in containers.
package localcluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/faults/cable"
)

// Options describes a cluster.
type Options struct {
	// Binary is the path of kvnode.
	Binary string
	// Nodes is the number of nodes. The default is 3. A single node keeps one copy
	// of each partition, unless Env says otherwise.
	Nodes int
	// HTTPPort, RESPPort and RaftPort are the ports of node 0. The other nodes use
	// the next ports. 0 means free ports.
	HTTPPort, RESPPort, RaftPort int
	// Dir receives a data directory and a log file for each node. It is created if
	// missing, and never removed.
	Dir string
	// Env is added to the environment of every node, as NAME=value. The nodes do
	// not inherit the environment of this process.
	Env []string
	// JoinToken, if set, is the token that the nodes share.
	JoinToken string
	// Pprof gives each node a free loopback port for profiles. It cannot be used with
	// nodes in network namespaces.
	Pprof bool
	// Zones are given to the nodes in turn.
	Zones []string
	// Namespaces gives each node its own network namespace, in [Cluster.Network]. The nodes then
	// need a JoinToken. Seed determines which packets that network loses.
	Namespaces bool
	Seed       uint64
	// OwnDisks gives each node a [Node.Disk], which is removed with the cluster.
	OwnDisks bool
	// DelayableDisks gives each node a [Node.Delayer]. The program must call inject.Launch.
	DelayableDisks bool
	// ComposeFile, if set, runs the nodes in containers, which are removed with the cluster. It has
	// the services node-1 and so on, which publish their ports on NODE_1_PORT, REDIS_1_PORT and
	// REDIS_CLUSTER_1_PORT. It has all their settings: Env is the environment of the Docker commands.
	ComposeFile string
	// Place, if not nil, returns where a node runs. By default, nodes run on the
	// loopback interface and keep their data in Dir.
	Place func(id string) (Place, error)
	// Log receives the events of the processes. The default discards them.
	Log *slog.Logger
}

// Place is where a node runs and keeps its data.
type Place struct {
	// Host is an address that only this node uses, so that it can use the default
	// ports. "" is the loopback interface.
	Host string
	// Enter is the start of a command line that runs the rest of it in this place,
	// such as a network namespace.
	Enter []string
	// Env is added to the environment of this node, as NAME=value.
	Env []string
	// DataDir is the data directory of the node. "" is a directory in that of the
	// cluster.
	DataDir string
}

// Cluster is a set of nodes, numbered from 0. Node 0 bootstraps the cluster.
// Different nodes may be used concurrently.
type Cluster struct {
	// Network connects the nodes. It is nil without [Options.Namespaces].
	Network *cable.Network

	options Options
	// project is nil unless the nodes run in containers.
	project *project
	remove  sync.Once

	mu    sync.RWMutex
	nodes []*Node
}

const (
	startAttempts = 3
	statusTimeout = 2 * time.Second
)

// Start starts all nodes of a new cluster, node 0 first. It does not wait for
// them to be ready. The caller must Close the cluster.
func Start(ctx context.Context, o Options) (*Cluster, error) {
	for attempt := 1; ; attempt++ {
		c, err := prepare(ctx, o)
		if err != nil {
			return nil, err
		}
		if err = c.startAll(ctx); err == nil {
			return c, nil
		}
		c.Close()
		if attempt == startAttempts || !errors.Is(err, errPortTaken) {
			return nil, err
		}
	}
}

// New prepares a cluster without starting its nodes. It chooses their addresses
// and reserves them until the nodes start.
func New(o Options) (*Cluster, error) { return prepare(context.Background(), o) }

func prepare(ctx context.Context, o Options) (*Cluster, error) {
	if o.Nodes == 0 {
		o.Nodes = 3
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if _, err := os.Stat(o.Binary); err != nil && o.ComposeFile == "" {
		return nil, fmt.Errorf("kvnode binary: %w", err)
	}
	if why := o.Lacks(ctx); why != "" {
		return nil, errors.New(why)
	}
	var err error
	if o.Dir, err = filepath.Abs(o.Dir); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(o.Dir, 0o755); err != nil {
		return nil, err
	}
	if o.Nodes < 2 {
		o.Env = append([]string{"REPLICATION_FACTOR=1"}, o.Env...)
	}
	c := &Cluster{options: o}
	if err := c.createNodes(ctx); err != nil {
		return nil, errors.Join(err, c.Remove())
	}
	return c, nil
}

func (c *Cluster) createNodes(ctx context.Context) (err error) {
	if c.options.Namespaces {
		if c.Network, err = cable.New(ctx, c.options.Seed); err != nil {
			return err
		}
	}
	for range c.options.Nodes {
		if _, err := c.Add(); err != nil {
			return err
		}
	}
	if c.options.ComposeFile != "" {
		return c.createContainers(ctx)
	}
	return nil
}

// Add prepares one more node and returns its number. The node joins the cluster
// when it is started.
func (c *Cluster) Add() (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := len(c.nodes)
	n, err := c.newNode(i)
	if err != nil {
		return 0, err
	}
	c.nodes = append(c.nodes, n)
	return i, nil
}

func (c *Cluster) startAll(ctx context.Context) error {
	for _, n := range c.Nodes() {
		if err := n.Start(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Nodes returns all nodes, by number. The slice must not be changed.
func (c *Cluster) Nodes() []*Node {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return slices.Clip(c.nodes)
}

// Index returns the number of the node with an ID.
func (c *Cluster) Index(id string) (int, error) {
	for i, n := range c.Nodes() {
		if n.ID == id {
			return i, nil
		}
	}
	return 0, fmt.Errorf("there is no node %q", id)
}

// Each calls do with the number of each of some nodes, at the same time.
func (c *Cluster) Each(ids []string, do func(i int) error) error {
	return concurrently(ids, func(id string) error {
		i, err := c.Index(id)
		if err != nil {
			return err
		}
		return do(i)
	})
}

// Leader returns the number of the Raft leader.
func (c *Cluster) Leader(ctx context.Context) (int, error) {
	status, err := c.Status(ctx)
	if err != nil {
		return 0, err
	}
	return c.Index(status.Leader)
}

// Busiest returns the node that is the primary of the most partitions in s, and
// how many these are.
func (c *Cluster) Busiest(s *client.Status) (i, partitions int, err error) {
	led, id := map[string]int{}, ""
	for _, p := range s.Partitions {
		if led[p.Primary]++; p.Primary != "" && led[p.Primary] > led[id] {
			id = p.Primary
		}
	}
	i, err = c.Index(id)
	return i, led[id], err
}

// Endpoints returns the HTTP addresses of all nodes that have not left.
func (c *Cluster) Endpoints() []string {
	var addrs []string
	for _, n := range c.Members() {
		addrs = append(addrs, n.HTTPAddr)
	}
	return addrs
}

// RedisEndpoints is like [Cluster.Endpoints], for Redis clients.
func (c *Cluster) RedisEndpoints() []string {
	var addrs []string
	for _, n := range c.Members() {
		addrs = append(addrs, n.RESPAddr)
	}
	return addrs
}

// Status returns the status of the cluster from the first running node that
// answers.
func (c *Cluster) Status(ctx context.Context) (*client.Status, error) {
	failure := errors.New("cluster status: no node is running")
	for _, n := range c.Nodes() {
		if !n.Running() {
			continue
		}
		status, err := n.client.Status(ctx)
		if err == nil {
			return status, nil
		}
		failure = err
	}
	return nil, failure
}

// Kill9 kills node i with SIGKILL, and waits until its process has ended.
func (c *Cluster) Kill9(ctx context.Context, i int) error {
	n := c.Nodes()[i]
	if err := n.kill(ctx); err != nil {
		return err
	}
	c.remember(ctx, n)
	return nil
}

// KillAll kills all nodes at the same time with SIGKILL.
func (c *Cluster) KillAll(ctx context.Context) error {
	c.remember(ctx, c.Nodes()...)
	return concurrently(c.Members(), func(n *Node) error { return n.kill(ctx) })
}

// Pause suspends the process of node i until Continue is called.
func (c *Cluster) Pause(i int) error { return c.Nodes()[i].send(syscall.SIGSTOP) }

// Continue resumes node i after Pause.
func (c *Cluster) Continue(i int) error { return c.Nodes()[i].send(syscall.SIGCONT) }

// Stop asks node i to stop, and waits until it has stopped or ctx ends. It
// returns an error if the exit code is not 0.
func (c *Cluster) Stop(ctx context.Context, i int) error {
	n := c.Nodes()[i]
	if err := n.stop(ctx); err != nil {
		return err
	}
	c.remember(ctx, n)
	return nil
}

// StopAll asks all nodes to stop, and waits until they have stopped or ctx
// ends.
func (c *Cluster) StopAll(ctx context.Context) error {
	return concurrently(c.Nodes(), func(n *Node) error { return n.stop(ctx) })
}

// Watch logs each node that ends by itself, until ctx ends. Later operations do
// not return an error for such a node.
func (c *Cluster) Watch(ctx context.Context) {
	_ = concurrently(c.Nodes(), func(n *Node) error { n.watch(ctx); return nil })
}

// AwaitEnd waits until node i ends by itself. Later operations do not return an
// error for that.
func (c *Cluster) AwaitEnd(ctx context.Context, i int) error {
	n := c.Nodes()[i]
	if n.watch(ctx); n.Running() {
		return fmt.Errorf("%s does not stop: %w", n.ID, context.Cause(ctx))
	}
	c.remember(context.WithoutCancel(ctx), n)
	return nil
}

// Wipe removes the data of node i, which must not be running. After its next
// start, the node joins the other nodes.
func (c *Cluster) Wipe(i int) error {
	n := c.Nodes()[i]
	if n.Running() {
		return fmt.Errorf("wipe %s: it is running", n.ID)
	}
	n.log.Info("wiped", "node", n.ID)
	return os.RemoveAll(n.DataDir)
}

// Install changes the program of node i, from its next start on.
func (c *Cluster) Install(i int, binary string) {
	n := c.Nodes()[i]
	n.mu.Lock()
	defer n.mu.Unlock()
	n.command = append(slices.Clip(n.command[:len(n.command)-1]), binary)
}

// InstallOnNew sets the kvnode of the nodes that are added from now on.
func (c *Cluster) InstallOnNew(binary string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.options.Binary = binary
}

// Restart starts node i again, with its old addresses and data.
func (c *Cluster) Restart(ctx context.Context, i int) error { return c.Nodes()[i].Start(ctx) }

// Close is like [Cluster.Remove], but only logs an error.
func (c *Cluster) Close() {
	if err := c.Remove(); err != nil {
		c.options.Log.Warn("the cluster was not removed completely", "error", err)
	}
}

// Remove kills all running nodes, waits until they have ended, and removes their namespaces, own
// disks and containers. Logs and other data are kept.
func (c *Cluster) Remove() (err error) {
	c.remove.Do(func() {
		err = errors.Join(concurrently(c.Nodes(), (*Node).release), c.removeMachines())
	})
	return err
}

// concurrently calls do for all elements at the same time.
func concurrently[T any](all []T, do func(T) error) error {
	errs := make([]error, len(all))
	var wg sync.WaitGroup
	for i, element := range all {
		wg.Go(func() { errs[i] = do(element) })
	}
	wg.Wait()
	return errors.Join(errs...)
}

// remember records the current sessions of nodes. Without them, a later wait
// could mistake an old view of the cluster, which still has the old session,
// for the return of the node.
func (c *Cluster) remember(ctx context.Context, nodes ...*Node) {
	status, err := c.Status(ctx)
	if err != nil {
		return
	}
	for _, n := range nodes {
		for _, member := range status.Nodes {
			if member.ID == n.ID {
				n.lastIncarnation.Store(member.Incarnation)
			}
		}
	}
}
