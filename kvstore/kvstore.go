// Package kvstore runs a node of the distributed key-value store inside a Go program.
// Command kvnode is such a program, and [Start] makes any program one:
//
//	store, err := kvstore.Start(ctx, clusterkit.Options{DataDir: "data"}, kvstore.Options{})
//	if err != nil {
//		return err
//	}
//	defer store.Close()
//	_, err = store.Client().Set(ctx, "greeting", []byte("hello"))
//
// To use a cluster from outside, import
// [github.com/skshohagmiah/clusterkit/kvstore/client]. To keep the state of your own
// application on several nodes, import [github.com/skshohagmiah/clusterkit/kvstore/objects].
package kvstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/control"
	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/internal/connlimit"
	"github.com/skshohagmiah/clusterkit/internal/durablefs"
	"github.com/skshohagmiah/clusterkit/internal/hostport"
	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/internal/logqueue"
	"github.com/skshohagmiah/clusterkit/internal/machine"
	"github.com/skshohagmiah/clusterkit/internal/memory"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/access"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/migrations"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/server"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/protocol0"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// Options configure a [Store] or a [Node]. Zero fields have defaults.
type Options struct {
	// DataDir is the data directory of the ClusterKit, which is also the default. The store
	// uses its subdirectory kv.
	DataDir string
	// RedisAddr is the host:port on which a [Store] serves Redis clients. Without a host, it
	// uses that of RaftAddr. Default: none. After [Open], call [Node.ServeRedis] instead.
	RedisAddr string
	// RedisClusterAddr is like RedisAddr, for the port of [Node.ServeRedisCluster].
	RedisClusterAddr string
	// RedisAdvertiseAddr is the host or host:port at which Redis Cluster clients reach this node
	// through a gateway. If all nodes have the same one, it is a load balancer, and clients see
	// one node. It needs RedisAddr or RedisClusterAddr. Default: the node's own address.
	RedisAdvertiseAddr string
	// HostNames are more names by which clients reach this node, and are added to
	// [clusterkit.Options.HostNames]. They are in the certificate of all ports, and an anonymous
	// node accepts them in the header Host.
	HostNames string
	// Anonymous lets clients in without credentials. A client that sends the token of a user
	// still has only that user's permissions. The option has no effect on requests of other
	// nodes: with a [clusterkit.Options.Token], these always need a certificate. A [Store]
	// without a Token is always anonymous.
	Anonymous bool
	// AllowFlush allows Redis clients to delete all keys with FLUSHALL.
	AllowFlush bool
	// NotifyKeyspaceEvents selects the keyspace notifications for the subscribers of this node, with
	// the letters of Redis, such as "KEA". CONFIG SET replaces it for all nodes. Default: none.
	NotifyKeyspaceEvents string
	// MemoryBudget is the memory in bytes with which the node plans, at least 128 MiB. Its caches
	// grow to half of what exceeds 192 MiB, and are outside Go's heap and GOMEMLIMIT. Default: a
	// quarter of the memory of the container, or else of the machine.
	MemoryBudget int64
	// ScrubBytesPerSecond is how fast all stored data are verified, once a day. A negative
	// value turns this off.
	ScrubBytesPerSecond int
	// Migration limits how much the copies of partitions take. Default: 32 MiB per second, and 2 copies.
	Migration Migration
	// CleanupKeysPerSecond is how fast the keys of released copies are deleted.
	CleanupKeysPerSecond int
	// SlowRequest is the time from which on a request is logged as slow, at most one per
	// second, and listed at /v1/slow. 0 turns this off.
	SlowRequest time.Duration
	// LogRetainBytes is how much log is kept for replicas that return.
	LogRetainBytes int64
	// Logger defaults to slog.Default, and for a [Store] to the logger of its ClusterKit. Its
	// lines pass through the queue of [clusterkit.Options.Logger], so it may block.
	Logger *slog.Logger
	// Registerer receives the metrics, which begin with "kvstore_". Default: a registry of
	// this node, and for a [Store] that of its ClusterKit, so that GET /metrics returns them.
	Registerer prometheus.Registerer
	// AssumeText matters only in a cluster that was converted from release 0.0.1, whose clients send keys
	// and values as base64. Such a cluster rejects JSON without the header Clusterkit-Api-Version
	// until this is set.
	AssumeText bool
}

// Migration limits the copies of partitions that a node receives, and those that it
// sends. [api.Throttle] explains the fields.
type Migration struct {
	BytesPerSecond int64
	Copies         int
}

const (
	// drainTimeout bounds the requests that are under way when a node stops.
	drainTimeout = 2 * time.Second

	readHeaderTimeout = 5 * time.Second
	idleTimeout       = 2 * time.Minute
	maxHeaderBytes    = 32 << 10
)

// Node is one node of the store, with its servers for HTTP and Redis clients.
type Node struct {
	ck       *control.Plane
	log      *slog.Logger
	core     *core.Core
	features *features
	users    *access.Users
	// routes are the routes below /v1/: those for keys and users, and those of the features.
	routes *rest.Table
	// anonymous lets clients in without credentials.
	anonymous bool
	// loopback is set if only programs on this machine can connect.
	loopback bool
	// hostNames are those of both options.
	hostNames *hostport.Names
	http      *http.Server
	binary    *server.Binary
	// peerCalls serves the connections that the waiters of other nodes share.
	peerCalls *peer.SharedServer
	leaving   atomic.Bool
	serving   sync.WaitGroup
	served    chan error
	// application has routes only in a [Store].
	application *application
	// assumeText is [Options.AssumeText].
	assumeText bool
	// metrics are those that the node has registered.
	metrics *registrations
}

// Open recovers the data of a node whose ClusterKit has not been started. The ClusterKit
// needs the options ManagedReplication, ExternalHTTP and [clusterkit.HashCRC16Slots], and a
// Token unless the node is anonymous. [New] sets all this up.
//
// If the node cannot work, the error matches [clusterkit.ErrOptions] and names each option to
// fix. Options that only limit the node, for example to a cluster of one, cause warnings.
func Open(ck *clusterkit.ClusterKit, o Options) (*Node, error) {
	return openContext(context.Background(), ck, o)
}

// openContext is like [Open]. The context can interrupt the conversion of data from release
// 0.0.1, which takes minutes for a large store. It has no effect on the open node.
func openContext(ctx context.Context, ck *clusterkit.ClusterKit, o Options) (*Node, error) {
	logs := logqueue.Of(ck.Logger())
	o.Logger = logs.Logger(cmp.Or(o.Logger, slog.Default()))
	if o.Registerer == nil {
		o.Registerer = prometheus.NewRegistry()
	}
	metrics := newRegistrations(o.Registerer)
	o.Registerer = metrics
	n, err := open(ctx, ck, o, metrics)
	if err != nil {
		metrics.UnregisterAll()
		logs.Flush()
	}
	return n, err
}

func open(ctx context.Context, ck *clusterkit.ClusterKit, o Options, metrics *registrations) (*Node, error) {
	o = o.withDefaults(ck)
	warnings, err := checkSetup(ck, o)
	if err != nil {
		return nil, err
	}
	if err := o.checkMemoryBudget(); err != nil {
		return nil, err
	}
	hostNames, err := hostNamesOf(ck.Options(), o)
	if err != nil {
		return nil, err
	}
	trusted, err := httpkit.ParseOrigins(ck.Options().TrustedOrigins)
	if err != nil {
		return nil, err
	}
	plane := control.Of(ck)
	store, err := openCore(ctx, plane, o)
	if err != nil {
		return nil, err
	}
	n := &Node{
		ck:          plane,
		log:         o.Logger,
		core:        store,
		features:    new(features),
		users:       access.New(plane, plane.Authority),
		anonymous:   o.Anonymous,
		assumeText:  o.AssumeText,
		hostNames:   &hostNames,
		served:      make(chan error, 3),
		application: &application{origins: trusted},
		metrics:     metrics,
	}
	if err := n.openFeatures(o); err != nil {
		n.features.close()
		return nil, errors.Join(err, store.Close())
	}
	ck.HandlePartitionChange(store.Engine.Migrate)
	plane.HandleWarnings(func() []string {
		return slices.Concat(ck.Warnings(), store.Engine.SlowWarnings())
	})
	n.recordOptions(o)
	n.prepareHTTP()
	n.prepareRedis(o)
	n.warnOfSetup(warnings)
	return n, nil
}

// checkMemoryBudget returns an error if the budget is set, and cannot be used on this machine.
func (o Options) checkMemoryBudget() error {
	if o.MemoryBudget == 0 {
		return nil
	}
	if err := memory.Budget(o.MemoryBudget).Check(memory.ReadLimits().Hard); err != nil {
		return errOption("MemoryBudget", "%w", err)
	}
	return nil
}

// descriptorsPerValueFile leaves the value log an eighth of the file descriptors. Each of its files takes two.
const descriptorsPerValueFile = 16

// openCore claims the directory of the store, converts data of release 0.0.1, and recovers the data.
func openCore(ctx context.Context, ck *control.Plane, o Options) (*core.Core, error) {
	dir, err := claimDir(o.DataDir, ck.Returning())
	if err != nil {
		return nil, err
	}
	if ck.Converted() {
		c := protocol0.Conversion{Dir: dir, StoreID: ck.Self().Store, FS: durablefs.OS, Logger: o.Logger}
		if err := c.Run(ctx); err != nil {
			return nil, fmt.Errorf("cannot convert %q from release 0.0.1: %w", dir, err)
		}
	}
	limits := memory.ReadLimits()
	budget := cmp.Or(memory.Budget(o.MemoryBudget), limits.SharedBudget())
	store, err := core.Open(ck, replica.Options{
		Engine: engine.Options{
			Dir:            dir,
			Dial:           ck.DialNode,
			Machine:        ck.Options().Machine,
			Logger:         o.Logger,
			Registerer:     o.Registerer,
			Migration:      migrations.Limits(migration.Settings(o.Migration), o.Logger),
			LogRetainBytes: o.LogRetainBytes,
		},
		Storage: storage.Options{
			ScrubBytesPerSecond: o.ScrubBytesPerSecond,
			CollectPerSecond:    o.CleanupKeysPerSecond,
			RecentBytes:         budget.WriteCache(),
			Stripes:             budget.Appliers(machine.Processors()),
			ReadAheadBytes:      budget.ReadAhead(),
			MaxValueFiles:       int(min(connlimit.Descriptors()/descriptorsPerValueFile, math.MaxInt32)),
			PageCacheBytes:      (limits.Usable - int64(budget.Caches())) / 2,
		},
		CacheBytes:   budget.ReadCache(),
		OverlayBytes: budget.Overlay(),
		QuotaBytes:   budget.Quota(),
		Buffers:      budget.Buffers(limits),
		Large:        budget.Large(machine.Processors()),
	})
	if err != nil {
		return nil, err
	}
	store.Clients.SetThreshold(o.SlowRequest)
	return store, nil
}

// openFeatures starts the features, and collects the routes of the API.
func (n *Node) openFeatures(o Options) error {
	err := n.features.open(n.core, o)
	if err != nil {
		return err
	}
	routes := slices.Concat(server.KeyRoutes(n.core.Batches), server.UserRoutes(n.users))
	for _, f := range n.features.all {
		routes = append(routes, f.Routes()...)
	}
	n.routes, err = rest.NewTable(rest.Guard(n.core.Router.Admission(), n.senderOf, routes)...)
	return err
}

// prepareHTTP creates the server for HTTP clients, binary connections and other nodes.
func (n *Node) prepareHTTP() {
	conns := connlimit.New(connlimit.PerPort())
	n.binary = server.NewBinary(n.core, conns, n.ck.FromNode)
	tracked := httpConns{limit: conns, clients: n.core.Clients}
	n.http = &http.Server{
		Handler:           n.handler(conns),
		BaseContext:       func(net.Listener) context.Context { return n.features.program.NewContext(context.Background()) },
		ConnState:         tracked.connState,
		ConnContext:       tracked.connContext,
		ReadHeaderTimeout: readHeaderTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeaderBytes,
		ErrorLog:          slog.NewLogLogger(n.log.Handler(), slog.LevelWarn),
	}
	n.http.RegisterOnShutdown(n.ck.EndPolls)
	for _, f := range n.features.all {
		n.http.RegisterOnShutdown(f.EndWaits)
	}
}

// storeDir is the subdirectory of the data directory with the store.
const storeDir = "kv"

// CheckDataDir refuses a node that is returning to its cluster but has lost its store, because
// the other nodes count on the data. It writes nothing. [Open] begins with the same check.
func CheckDataDir(dataDir string, returning bool) error {
	if _, err := os.Stat(filepath.Join(dataDir, storeDir)); returning && errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w: DataDir: %q belongs to an existing node, but its subdirectory %q is missing: restore it, or remove the whole directory to rejoin with an empty disk", clusterkit.ErrDataDir, dataDir, storeDir)
	}
	return nil
}

// claimDir returns the directory of the store, and creates it for a new node.
func claimDir(dataDir string, returning bool) (string, error) {
	if err := CheckDataDir(dataDir, returning); err != nil {
		return "", err
	}
	dir := filepath.Join(dataDir, storeDir)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", fmt.Errorf("%w: DataDir: %w; use another directory, or give this user write access", clusterkit.ErrDataDir, err)
	}
	return dir, nil
}

// ServeHTTP serves HTTP clients and other nodes on l until [Node.Close].
func (n *Node) ServeHTTP(l net.Listener) {
	addr, ok := l.Addr().(*net.TCPAddr)
	n.loopback = ok && addr.IP.IsLoopback()
	l = n.ck.SecureHTTP(n.http, l)
	n.serving.Go(func() { n.served <- n.http.Serve(l) })
}

// Served returns a channel that receives an error when a server has ended.
func (n *Node) Served() <-chan error { return n.served }

// Failed returns a channel that is closed when the disk has failed. The program then ends
// at once and closes nothing: the other nodes take over as soon as the session has ended.
func (n *Node) Failed() <-chan struct{} { return n.core.Engine.Failed() }

// Failure returns why Failed is closed.
func (n *Node) Failure() error { return n.core.Engine.Failure() }

// AddWarnings adds a source of warnings to the status of the cluster. The source returns
// the problems that exist at that moment, each with its fix. It is called concurrently, and
// must not block.
func (n *Node) AddWarnings(source func() []string) { n.core.Engine.AddWarnings(source) }

// SetSlowRequest changes [Options.SlowRequest].
func (n *Node) SetSlowRequest(d time.Duration) {
	n.recordOption("SlowRequest", d)
	n.core.Clients.SetThreshold(d)
}

// SetCleanupRate changes [Options.CleanupKeysPerSecond]. The rate must be positive.
func (n *Node) SetCleanupRate(keysPerSecond int) {
	n.recordOption("CleanupKeysPerSecond", keysPerSecond)
	n.core.Replicas.Storage().SetCollectRate(keysPerSecond)
}

// Close ends the requests that are under way, closes the log and the data, and unregisters the metrics.
func (n *Node) Close() error { return n.close(context.Background()) }

// close gives the requests less time if the context ends.
func (n *Node) close(ctx context.Context) error {
	defer n.metrics.UnregisterAll()
	drain, cancel := n.core.Router.WithStopTimeout(drainTimeout, largeStopTimeout)
	defer cancel()
	defer context.AfterFunc(ctx, cancel)()
	n.serving.Go(func() { _ = n.features.redis.server.Shutdown(drain) }) // it ends either way
	n.serving.Go(func() { n.binary.Shutdown(drain) })
	n.serving.Go(func() { n.peerCalls.Shutdown(drain) })
	var err error
	if n.http.Shutdown(drain) != nil {
		err = n.http.Close()
	}
	n.serving.Wait()
	n.features.close()
	return errors.Join(err, n.core.Close())
}
