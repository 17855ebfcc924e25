package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"

	"github.com/skshohagmiah/clusterkit/internal/base/durable"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/engine/migration"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/expiry"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/disk/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/scan"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/script"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/status/capacity"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/status/history"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/watch"
)

// Options configures a [Node].
type Options struct {
	// Dir is the directory of the node's log and data. It must always be used
	// with the same store, the one that Cluster.Self returns.
	Dir string
	// Cluster is the control plane. It may be started later.
	Cluster Cluster
	// Dial connects to other nodes. Default: TCP.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Logger defaults to slog.Default.
	Logger *slog.Logger
	// Registerer receives the metrics. Their names begin with "kvstore_". By
	// default, the node uses its own registry.
	Registerer prometheus.Registerer
	// CacheBytes limits the cache of values that were read from the storage.
	// Default 32 MiB.
	CacheBytes int
	// StoreAfter is how long a committed write may stay in memory before it is moved
	// to the storage. Later writes of the same key replace it in this time. Default 30
	// seconds.
	StoreAfter time.Duration
	// LazyExpiry keeps expired values until a request meets them.
	LazyExpiry bool
	// ScrubBytesPerSecond and ScrubEvery set how fast and how often all data
	// are verified. See [storage.Options].
	ScrubBytesPerSecond int
	ScrubEvery          time.Duration
	// SlowRequest is the time from which on a request is logged as slow, at most one per
	// second. 0 turns this off.
	SlowRequest time.Duration
	// Migration limits the load that copies may cause. A throttle set for the
	// whole cluster replaces it. Default [migration.Defaults].
	Migration migration.Settings
	// CollectPerSecond is how many keys of abandoned copies are deleted per
	// second. See [storage.Options].
	CollectPerSecond int
	// LogRetainBytes is how much of the log is kept so that replicas can catch
	// up from it. See [wal.Options].
	LogRetainBytes int64
	// LogFS is the file system of the log. It also reports the free space for
	// the data. Default [durable.OS].
	LogFS durable.FS
}

const (
	defaultCacheBytes = 32 << 20
	defaultStoreAfter = 30 * time.Second
)

// Cluster is the part of the control plane that a node uses. A
// [clusterkit.ClusterKit] with Options.ManagedReplication implements it.
type Cluster interface {
	engine.Cluster
	PartitionIndex(key []byte) (int, error)
	SetMetadata(ctx context.Context, key, value string) error
	DeleteMetadata(ctx context.Context, key string) error
}

// Node is the key-value store on one node. The engine replicates its partitions.
type Node struct {
	*engine.Node
	cluster Cluster
	id      string
	log     *slog.Logger
	limits  limits

	storage *storage.Store
	applier *applier
	metrics *metrics
	machine *capacity.Machine
	meter   *capacity.Meter
	// stored is announced when entries have reached the storage.
	stored engine.Changes
	// committed is announced after each commit of a replica.
	committed   engine.Changes
	scans       scan.Table
	readLatency readLatency
	clock       *engine.Clock
	cache       *cache
	outbox      outbox
	absences    absences
	scripts     *script.Engine
	program     atomic.Pointer[Program]
	lockWritten atomic.Pointer[func(name string, deleted bool)]
	registerer  prometheus.Registerer
	dial        func(ctx context.Context, network, address string) (net.Conn, error)

	history     history.Recorder
	slowRequest atomic.Int64 // a time.Duration
	slowLog     rate.Sometimes
	expirer     *expiry.Expirer
	changes     watch.Source
	cancel      context.CancelFunc
	wg          sync.WaitGroup
}

// Open recovers the log and the data in opts.Dir and starts the node. The node
// serves partitions as soon as the control plane assigns some to it.
func Open(opts Options) (*Node, error) {
	if opts.Logger == nil {
		opts.Logger = slog.Default()
	}
	if opts.Registerer == nil {
		opts.Registerer = prometheus.NewRegistry()
	}
	if opts.CacheBytes == 0 {
		opts.CacheBytes = defaultCacheBytes
	}
	if opts.StoreAfter == 0 {
		opts.StoreAfter = defaultStoreAfter
	}
	if opts.Dial == nil {
		opts.Dial = (&net.Dialer{KeepAlive: 5 * time.Second}).DialContext
	}
	if opts.LogFS == nil {
		opts.LogFS = durable.OS
	}
	if opts.Migration == (migration.Settings{}) {
		opts.Migration = migration.Defaults()
	}
	if err := os.MkdirAll(opts.Dir, 0o750); err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	self := opts.Cluster.Self()
	store, err := storage.Open(storage.Options{
		Dir: filepath.Join(opts.Dir, "data"), StoreID: self.Store,
		ScrubBytesPerSecond: opts.ScrubBytesPerSecond, ScrubEvery: opts.ScrubEvery,
		CollectPerSecond: opts.CollectPerSecond, Free: opts.LogFS.Free, Logger: opts.Logger,
		CountBelow: []byte{command.SpacesEnd},
	})
	if err != nil {
		return nil, err
	}
	n := &Node{
		cluster: opts.Cluster, id: self.ID, log: opts.Logger, slowLog: rate.Sometimes{Interval: time.Second}, limits: limits{own: opts.Migration, log: opts.Logger},
		storage: store, metrics: newMetrics(), clock: engine.NewClock(), cache: newCache(opts.CacheBytes),
	}
	n.machine, n.meter = capacity.NewMachine(filepath.Join(opts.Dir, "data"), filepath.Join(opts.Dir, "log")), capacity.NewMeter()
	n.SetSlowRequest(opts.SlowRequest)
	n.outbox.node, n.dial = n, opts.Dial
	n.scripts = script.NewEngine(n.log)
	n.applier, n.expirer = newApplier(n, opts.StoreAfter), expiry.New(expiryNode{n}, timerMemory)
	registerer := prometheus.WrapRegistererWithPrefix("kvstore_", opts.Registerer)
	n.registerer = registerer
	n.Node, err = engine.Open(engine.Options{
		Dir: opts.Dir, Cluster: opts.Cluster, Storage: engineStorage{store, n}, Clock: n.clock, Dial: opts.Dial, Logger: opts.Logger,
		Registerer: registerer, Migration: n.limits.of, LogRetainBytes: opts.LogRetainBytes, LogFS: opts.LogFS,
	})
	if err != nil {
		return nil, errors.Join(err, store.Close())
	}
	if err := n.metrics.register(n, registerer); err != nil {
		return nil, errors.Join(err, n.Node.Close(), store.Close())
	}
	n.AddWarnings(store.Warnings)
	n.history.Node = n.id
	ctx, cancel := context.WithCancel(context.Background())
	n.cancel = cancel
	n.wg.Go(func() { n.applier.run(ctx) })
	n.wg.Go(func() {
		if err := store.AwaitFailure(ctx); err != nil {
			n.Fail(err)
		}
	})
	n.wg.Go(func() { n.scans.Run(ctx, store) })
	n.wg.Go(func() { n.shortenLog(ctx) })
	if !opts.LazyExpiry {
		n.wg.Go(func() { n.expirer.Run(ctx) })
	}
	n.wg.Go(func() { n.history.Run(ctx, n.cluster.Watch(ctx)) })
	return n, nil
}

// SetSlowRequest changes [Options.SlowRequest].
func (n *Node) SetSlowRequest(d time.Duration) { n.slowRequest.Store(int64(d)) }

// SetCollectRate changes [Options.CollectPerSecond].
func (n *Node) SetCollectRate(keysPerSecond int) { n.storage.SetCollectRate(keysPerSecond) }

// Close stops the node. All requests must have ended.
func (n *Node) Close() error {
	n.cancel()
	n.wg.Wait()
	n.outbox.Flush() // its timer must not fire later
	return errors.Join(n.Node.Close(), n.storage.Close())
}
