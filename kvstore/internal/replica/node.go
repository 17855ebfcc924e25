package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/engine/clock"
	"github.com/skshohagmiah/clusterkit/internal/memory"
	"github.com/skshohagmiah/clusterkit/internal/wait"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/execute"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica/cache"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica/expiry"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

// Options configures a [Node].
type Options struct {
	// Engine configures the log and the replication. Its Dir, Cluster, Dial, Logger and Registerer
	// are required. [Open] sets Storage, Clock and Quarantine.
	Engine engine.Options
	// Storage configures the data. [Open] sets Dir, StoreID, ValueFS, Free, WriteReserveBytes, Logger,
	// CountBelow and OwnerOf.
	Storage storage.Options
	// CacheBytes limits the cache of stored values. Default 32 MiB.
	CacheBytes int
	// OverlayBytes is the size of the committed writes in memory from which the oldest are moved to
	// the storage. At twice that size, new writes wait. Default 48 MiB.
	OverlayBytes int64
	// Large is what the node can afford for large requests. The router enforces it.
	Large memory.Large
	// QuotaBytes is the size of the quota for replies. 0 is no limit.
	QuotaBytes int
	// Buffers is what the node can afford for the input of clients. The servers enforce it.
	Buffers memory.Buffers
	// StoreAfter is how long a committed write may stay in memory before it is moved
	// to the storage. Later writes of the same key replace it in this time. Default 30
	// seconds.
	StoreAfter time.Duration
	// LazyExpiry turns off the deletion of expired values in the background. Such a value still
	// counts as absent, but is deleted only when a request reads it.
	LazyExpiry bool
}

const (
	defaultCacheBytes = 32 << 20
	defaultStoreAfter = 30 * time.Second

	defaultOverlayBytes = 48 << 20
)

// Node has the replicas of one node, and what they share. Its methods may be called concurrently.
type Node struct {
	engine  *engine.Node
	cluster engine.Cluster
	log     *slog.Logger
	clock   *engine.Clock

	storage     *storage.Store
	applier     *applier
	cache       *cache.Cache
	readLatency readLatency
	expirer     *expiry.Expirer
	outbox      outbox
	freezer     freezer
	absences    execute.Absences
	listeners   listeners
	revocations revocations

	// stored wakes its waiters whenever writes have moved from an [overlay] to the storage.
	stored wait.Broadcast
	// committed wakes its waiters whenever a replica of this node has committed entries.
	committed wait.Broadcast

	// opened is closed once engine is set. The engine may start a repair before that.
	opened chan struct{}
	cancel context.CancelFunc
	wg     sync.WaitGroup
}

// Open recovers the log and the data in opts.Engine.Dir and starts the node. The node
// serves partitions as soon as the control plane assigns some to it.
func Open(opts Options) (*Node, error) {
	store, err := openStorage(opts)
	if err != nil {
		return nil, err
	}
	values, err := cache.New(cmp.Or(opts.CacheBytes, defaultCacheBytes))
	if err != nil {
		return nil, errors.Join(fmt.Errorf("cache: %w: lower the memory budget", err), store.Close())
	}
	n := &Node{
		cluster: opts.Engine.Cluster,
		log:     opts.Engine.Logger,
		clock:   clock.New(opts.Engine.Machine),
		storage: store,
		cache:   values,
		opened:  make(chan struct{}),
	}
	n.outbox.node = n
	n.applier = newApplier(n, cmp.Or(opts.StoreAfter, defaultStoreAfter), cmp.Or(opts.OverlayBytes, defaultOverlayBytes))
	n.expirer = expiry.New(expiryNode{n}, timerMemory)

	opts.Engine.Storage = engineStorage{store, n}
	opts.Engine.Clock = n.clock
	opts.Engine.Quarantine = n.quarantineOptions()
	n.engine, err = engine.Open(opts.Engine)
	if err != nil {
		return nil, errors.Join(err, n.closeData())
	}
	if err := n.registerMetrics(opts.Engine.Registerer); err != nil {
		return nil, errors.Join(err, n.engine.Close(), n.closeData())
	}
	close(n.opened)
	n.engine.AddWarnings(store.Warnings)

	ctx, cancel := context.WithCancel(context.Background())
	n.cancel = cancel
	n.wg.Go(func() { n.applier.run(ctx) })
	n.wg.Go(func() {
		if err := store.AwaitFailure(ctx); err != nil {
			n.engine.Fail(err)
		}
	})
	n.wg.Go(func() { n.shortenLog(ctx) })
	n.wg.Go(func() { n.purgePages(ctx) })
	n.wg.Go(func() { n.recoverPages(ctx) })
	if !opts.LazyExpiry {
		n.wg.Go(func() { n.expirer.Run(ctx) })
	}
	return n, nil
}

// DataDir returns the directory of the storage. dir is the directory of the whole store on this
// node, [engine.Options.Dir].
func DataDir(dir string) string { return filepath.Join(dir, "data") }

func openStorage(opts Options) (*storage.Store, error) {
	if err := os.MkdirAll(opts.Engine.Dir, 0o750); err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	o := opts.Storage
	o.Dir = DataDir(opts.Engine.Dir)
	o.StoreID = opts.Engine.Cluster.Self().Store
	o.ValueFS = opts.Engine.Machine.Disk()
	o.Free = o.ValueFS.Free
	o.WriteReserveBytes = engine.WriteReserve
	o.Logger = opts.Engine.Logger
	o.CountBelow = []byte{command.SpacesEnd}
	o.OwnerOf = pagekey.HeadOfPage
	return storage.Open(o)
}

// Engine returns the engine that replicates the partitions.
func (n *Node) Engine() *engine.Node { return n.engine }

// Storage returns the storage, for its statistics and settings. Callers must not read keys from it,
// because it lacks the recent writes, which are only in memory and in the log. A [Replica] has
// those too.
func (n *Node) Storage() *storage.Store { return n.storage }

// Clock returns the clock by which values expire.
func (n *Node) Clock() *engine.Clock { return n.clock }

// Replica returns this node's replica of a partition, or nil if it has none.
func (n *Node) Replica(partition int) *Replica {
	r := n.engine.Replica(uint32(partition))
	if r == nil {
		return nil
	}
	return Of(r)
}

// All yields the replicas of this node, in the order of their partitions.
func (n *Node) All() iter.Seq[*Replica] {
	return func(yield func(*Replica) bool) {
		m := n.cluster.Map()
		if m == nil {
			return
		}
		for partition := range m.Partitions {
			r := n.Replica(partition)
			if r != nil && !yield(r) {
				return
			}
		}
	}
}

// Close stops the node. All requests must have ended.
func (n *Node) Close() error {
	n.cancel()
	n.wg.Wait()
	n.outbox.Flush() // its timer must not fire later
	return errors.Join(n.engine.Close(), n.closeData())
}

// closeData closes the cache and the storage.
func (n *Node) closeData() error {
	n.cache.Close()
	return n.storage.Close()
}
