package engine

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/degraded"
	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine/clock"
	"github.com/skshohagmiah/clusterkit/engine/internal/copies"
	"github.com/skshohagmiah/clusterkit/engine/internal/diskspace"
	"github.com/skshohagmiah/clusterkit/engine/internal/slowdisk"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/engine/repair"
	"github.com/skshohagmiah/clusterkit/engine/replication"
	"github.com/skshohagmiah/clusterkit/internal/machine"
	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// Options configures a [Node].
type Options struct {
	// Dir is the directory of the node's log. It must always be used with the
	// same store, the one that Cluster.Self returns.
	Dir string
	// Cluster is the control plane. It may be started later.
	Cluster Cluster
	// Storage keeps the state of the partitions. The node does not close it.
	Storage Storage
	// Clock is the clock that the application reads. The node sets it.
	Clock *Clock
	// Dial opens all connections to other nodes. It is required, and is normally
	// [clusterkit.ClusterKit.DialNode].
	Dial peer.DialFunc
	// Logger defaults to slog.Default.
	Logger *slog.Logger
	// Registerer receives the metrics. Their names have no prefix. By default,
	// the node uses its own registry.
	Registerer prometheus.Registerer
	// Migration returns the limits for copies, given the latest map. Default
	// [migration.Defaults].
	Migration func(*clusterkit.Map) migration.Settings
	// LogRetainBytes is how much of the log is kept so that replicas can catch
	// up from it. See [wal.Options].
	LogRetainBytes int64
	// Quarantine configures [Node.Quarantine].
	Quarantine QuarantineOptions
	// Machine has the disk of the log. Default: the real one.
	Machine machine.Machine
}

// Clock is the cluster's clock on one node.
type Clock = clock.Clock

// unknownIncarnation is the assignment of data whose log is missing. It differs
// from every real assignment, so an in-sync copy is assigned again.
const unknownIncarnation = math.MaxUint64

// Node holds the replicas of one node and the goroutines that do their I/O.
type Node struct {
	cluster Cluster
	log     *slog.Logger
	config  partition.Config
	self    replication.Peer
	dir     string
	started time.Time
	// client makes all calls to other nodes.
	client *peer.Client

	// notices fires when the notices of commits have waited long enough for another message.
	notices *time.Timer

	storage    Storage
	clock      *Clock
	timekeeper *clock.Keeper
	commitLog  *commitLog
	metrics    *metrics
	peers      *peers
	proposals  *proposalQueue
	copies     *copies.Manager
	// comparisons compares the copies of learners with the copies of this node.
	comparisons *repair.Comparer
	receiver    *replication.Receiver
	preserver   *preserver
	shutdown    cleanShutdown

	mu       sync.RWMutex
	replicas map[uint32]*Replica
	// dropping has the released partitions whose data still exist. They get no new replica yet, because it
	// would report the digest of those data.
	dropping map[uint32]bool
	// released holds the promised epoch of each partition that this node gave
	// up.
	released map[uint32]uint64

	warnings warnings
	repairs  *repair.Manager
	damaged  damagedCopies
	// dropped is signalled when the data of a released partition have been
	// deleted, or a diverged replica needs its next step. The node then follows the map again.
	dropped chan struct{} // one slot

	// changed is announced when a role or the map changes.
	changed  wait.Broadcast
	contact  contact
	probes   earlyProbes
	inflight forwardedWrites
	space    *diskspace.Watch
	disks    *slowdisk.Watch
	degraded *degraded.Monitor
	// markedSpared is set while the replicas know of a degraded node. Only the reconcile goroutine
	// uses it.
	markedSpared bool
	// forgetful is set when a replica finds that the disk lacks acknowledged
	// writes.
	forgetful atomic.Bool
	// servesLoss is set when such a replica serves, because no copy is more complete.
	servesLoss atomic.Bool
	// session is the incarnation of this process's first session that appeared
	// in a map. Only the reconcile goroutine uses it.
	session uint64
	history mapHistory

	failed   chan struct{}
	failOnce sync.Once
	failure  error

	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup
}

// Open recovers the log in opts.Dir and starts the node. The node serves
// partitions as soon as the control plane assigns some to it.
func Open(opts Options) (*Node, error) {
	if opts.Dial == nil {
		return nil, errors.New("engine: Options.Dial is required")
	}
	if opts.Logger == nil {
		opts.Logger = slog.Default()
	}
	if opts.Registerer == nil {
		opts.Registerer = prometheus.NewRegistry()
	}
	if opts.Migration == nil {
		opts.Migration = func(*clusterkit.Map) migration.Settings { return migration.Defaults() }
	}
	ctx, cancel := context.WithCancel(context.Background())
	self := opts.Cluster.Self()
	n := &Node{
		cluster:  opts.Cluster,
		degraded: opts.Cluster.Monitor(),
		log:      opts.Logger,
		self:     replication.Peer{Node: self.ID, Store: self.Store},
		dir:      opts.Dir,
		started:  time.Now(),
		storage:  opts.Storage,
		clock:    opts.Clock,
		replicas: map[uint32]*Replica{},
		dropping: map[uint32]bool{},
		released: map[uint32]uint64{},
		damaged:  damagedCopies{lost: map[uint32]partition.State{}, kept: map[uint32]bool{}},
		dropped:  make(chan struct{}, 1),
		failed:   make(chan struct{}),
		ctx:      ctx,
		cancel:   cancel,
	}
	n.config = partition.DefaultConfig(n.self.Node, n.self.Store)
	n.client = peer.NewClient(opts.Dial, n.clusterUUID)
	n.metrics = newMetrics()
	n.space = newSpaceWatch(n)
	n.peers = newPeers(n)
	n.notices = time.AfterFunc(noticeDelay, n.peers.flushNotices)
	n.proposals = newProposalQueue(n.cluster, n.self.Node, n.log)
	n.comparisons = newComparisons(n)
	n.repairs = newRepairs(n)
	n.copies = newCopies(n, opts.Migration)
	n.receiver = replication.NewReceiver(n.clusterUUID, n.self, n.deliver, n.metrics.reject, n.log)
	if err := n.recover(opts); err != nil {
		cancel()
		return nil, err
	}
	n.disks = slowdisk.NewWatch(&n.commitLog.meter, n.diskNodes())
	if err := n.metrics.register(n, opts.Registerer); err != nil {
		cancel()
		return nil, errors.Join(err, n.commitLog.log.Close())
	}
	n.timekeeper = newTimekeeper(n)
	n.AddWarnings(n.timekeeper.Warnings)
	n.wg.Go(func() { n.timekeeper.Run(ctx) })
	n.wg.Go(func() { n.commitLog.run(ctx) })
	n.AddWarnings(n.space.Warnings)
	n.AddWarnings(n.damageWarnings)
	n.AddWarnings(n.SlowWarnings)
	n.AddWarnings(n.copies.Warnings)
	n.addDetectors()
	n.wg.Go(func() { n.preserver.run(ctx) })
	n.wg.Go(func() { n.space.Run(ctx) })
	n.wg.Go(func() { n.reportDiskUsage(ctx) })
	n.wg.Go(func() { n.disks.Run(ctx) })
	n.wg.Go(func() { n.stepAside(ctx) })
	n.wg.Go(func() { n.proposals.Run(ctx) })
	n.wg.Go(func() { n.reconcile(ctx) })
	n.wg.Go(func() { n.failInSecondCluster(ctx) })
	n.wg.Go(func() { n.standDown(ctx) })
	return n, nil
}

// newTimekeeper returns the keeper of the clock for a node that has recovered its replicas.
func newTimekeeper(n *Node) *clock.Keeper {
	return clock.NewKeeper(clock.KeeperOptions{
		Clock:      n.clock,
		Self:       n.self.Node,
		Dir:        n.dir,
		HasData:    len(n.allReplicas()) > 0,
		Cluster:    n.clusterUUID,
		MinAnswers: clockAnswers,
		OnSet:      n.changed.Notify, // the replicas may serve now
		Client:     n.client,
		Logger:     n.log,
	})
}

func (n *Node) newReplica(id uint32, rec partition.Recovered) (*Replica, error) {
	sm, err := partition.New(n.config, rec)
	if err != nil {
		return nil, err
	}
	committed := sm.Commit()
	r := &Replica{node: n, id: id, incarnation: rec.State.Incarnation, sm: sm, reads: map[uint64]chan bool{}}
	r.state = n.storage.Attach(r)
	for entries, err := range n.logged(id, rec.Applied.LSN, committed) {
		if err != nil {
			return nil, err
		}
		r.mu.Lock()
		r.state.Commit(entries)
		r.mu.Unlock()
		if n.storage.Busy() {
			_ = r.settle(n.ctx) // the context ends only if the node fails, see Failure
		}
	}
	if len(rec.Uncommitted) > 0 {
		r.mu.Lock()
		r.state.Logged(rec.Uncommitted)
		r.mu.Unlock()
	}
	r.do(func(*partition.Replica) {})
	n.mu.Lock()
	n.replicas[id] = r
	n.mu.Unlock()
	return r, nil
}

// settle waits until the application has processed everything that was committed before.
func (r *Replica) settle(ctx context.Context) error {
	settled := make(chan struct{})
	r.state.AfterApplied(func() { close(settled) })
	select {
	case <-settled:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// release removes a partition that is no longer assigned to this node, and
// deletes its data. The promised epoch is kept, because it still binds this
// node if the partition comes back.
func (n *Node) release(r *Replica) {
	var promise uint64
	r.do(func(sm *partition.Replica) {
		promise = sm.Promise()
		r.released = true
	})
	n.mu.Lock()
	delete(n.replicas, r.id)
	n.released[r.id] = promise
	n.dropping[r.id] = true
	n.mu.Unlock()
	n.commitLog.forget(r.id, r, partition.State{Promise: promise})
}

// drop deletes the data of a released partition. It is called after the log has
// forgotten the partition. If a new copy is assigned later, its entries are
// applied after the deletion. r is nil if the data had no replica.
func (n *Node) drop(id uint32, r *Replica) {
	drop := func() {
		if err := n.storage.Drop(id); err != nil {
			n.Fail(err)
		}
		n.mu.Lock()
		delete(n.dropping, id)
		n.mu.Unlock()
		signal(n.dropped)
	}
	if r == nil {
		drop()
		return
	}
	r.state.AfterApplied(drop)
}

func (n *Node) isDropping(id uint32) bool {
	n.mu.RLock()
	defer n.mu.RUnlock()
	return n.dropping[id]
}

// releasedBefore returns the state that a new copy of a partition starts with.
func (n *Node) releasedBefore(id uint32) partition.Recovered {
	n.mu.RLock()
	defer n.mu.RUnlock()
	return partition.Recovered{State: partition.State{Promise: n.released[id]}}
}

// Replica returns this node's replica of a partition, or nil if it has none.
func (n *Node) Replica(id uint32) *Replica {
	n.mu.RLock()
	defer n.mu.RUnlock()
	return n.replicas[id]
}

func (n *Node) allReplicas() []*Replica {
	n.mu.RLock()
	defer n.mu.RUnlock()
	all := make([]*Replica, 0, len(n.replicas))
	for _, r := range n.replicas {
		all = append(all, r)
	}
	return all
}

func (n *Node) clusterUUID() string {
	if m := n.cluster.Map(); m != nil {
		return m.ClusterUUID
	}
	return ""
}

// TimeOfDay returns [clock.Clock.TimeOfDay] of the node's clock.
func (n *Node) TimeOfDay() time.Time { return n.clock.TimeOfDay() }

// Changed returns a channel that is closed when a role or the map changes. To
// miss no change, call it before reading the state that may change.
func (n *Node) Changed() <-chan struct{} { return n.changed.Next() }

// Failed returns a channel that is closed when the disk has failed. The node
// then acknowledges nothing more, and the process should end. Failure returns
// the reason.
func (n *Node) Failed() <-chan struct{} { return n.failed }

// Failure returns the error that closed Failed, or nil.
func (n *Node) Failure() error {
	select {
	case <-n.failed:
		return n.failure
	default:
		return nil
	}
}

// Fail stops the node permanently, because its disk cannot be trusted. It may be
// called with a replica locked.
func (n *Node) Fail(err error) {
	if n.ctx.Err() != nil {
		return
	}
	n.failOnce.Do(func() {
		n.failure = err
		n.log.Error("the node stops: its disk cannot be trusted", "err", err)
		close(n.failed)
		n.cancel()
	})
}

// standDown waits for the context to end. If the disk has failed, it then ends
// all roles. Waiting writes get an unknown outcome, and later requests are
// refused.
func (n *Node) standDown(ctx context.Context) {
	<-ctx.Done()
	if n.Failure() == nil {
		return
	}
	withoutCopies := partition.View{Version: math.MaxUint64}
	for _, r := range n.allReplicas() {
		r.do(func(sm *partition.Replica) { sm.Configure(withoutCopies) })
	}
}

// Close stops the node. All requests must have ended. The application closes
// the storage afterwards.
func (n *Node) Close() error {
	n.endGoroutines()
	n.writeShutdownRecord()
	return n.commitLog.log.Close()
}

func (n *Node) endGoroutines() {
	n.cancel()
	n.wg.Wait()
	n.receiver.Close()
	n.notices.Stop()
	n.peers.close()
	n.copies.Close()
	n.repairs.Close()
	n.comparisons.Close()
	n.client.Close()
}

// Peers returns the client for all calls of this node to other nodes. The node closes it.
func (n *Node) Peers() *peer.Client { return n.client }

// Path is the prefix of the HTTP paths that other nodes use. Applications mount
// [Node.Handler] there.
const Path = "/internal/"

// Handler serves the other nodes.
func (n *Node) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("POST "+replication.Path, n.receiver)
	mux.Handle("POST "+RoomPath, peer.SameCluster(n.clusterUUID, n.space.Handler()))
	mux.Handle("POST "+slowdisk.Path, peer.SameCluster(n.clusterUUID, n.diskNodes().Handler(n.disks)))
	mux.Handle(SnapshotPath, n.copies)
	mux.Handle("POST "+CopiesPath, peer.SameCluster(n.clusterUUID, n.comparisons.Handler()))
	mux.Handle("POST "+repair.Path, peer.SameCluster(n.clusterUUID, n.repairs.Handler()))
	mux.Handle("GET "+clock.Path, n.timekeeper.Handler())
	return mux
}
