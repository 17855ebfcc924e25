package copies

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine/replication"
)

// Options configures a [Manager]. All fields are required.
type Options struct {
	Node    Node
	Storage Storage
	// Self identifies this node and its disk.
	Self replication.Peer
	// Client calls the other nodes.
	Client *peer.Client
	// Limits returns the limits for copies, given the latest map or nil.
	Limits func(*clusterkit.Map) migration.Settings
	// ReserveBytes is the disk space that copies leave free, unless they are urgent.
	ReserveBytes uint64
	Logger       *slog.Logger
}

// Manager runs the copies that one node receives, and serves the snapshots that it sends.
type Manager struct {
	node    Node
	storage Storage
	self    replication.Peer
	reserve uint64
	log     *slog.Logger
	// ctx ends when the node stops.
	ctx context.Context

	client   *peer.Client
	metrics  *metrics
	limits   func(*clusterkit.Map) migration.Settings
	throttle *migration.Throttle
	slots    *migration.Slots
	// returnSlots are for the backlogs of under-replicated partitions.
	returnSlots *migration.Slots
	leases      *snapshotLeases
	tally       migration.Tally
	// inPriority and outPriority divide the rates of the throttle among snapshots.
	inPriority, outPriority migration.Priority
	// forced holds the last Partition.Forced that [Manager.Follow] has acted on, by partition.
	forced map[int]uint64

	mu sync.Mutex
	// open holds the copies that this node is receiving, by partition. Each exists during
	// one call of [Manager.Migrate].
	open map[uint32]*copying
	// wanted holds the snapshots that replicas need, by partition.
	wanted map[uint32]wantedSnapshot
	// backlogs holds those that this node is receiving or waiting for, by partition.
	backlogs map[uint32]*backlog
	// nextSend has, for each node ID, when the throttle has paid for the backlogs that were sent there.
	nextSend map[string]time.Time
	closed   bool
	wg       sync.WaitGroup
}

// New returns a manager whose copies stop when the context ends.
func New(ctx context.Context, opts Options) *Manager {
	m := &Manager{
		node:     opts.Node,
		storage:  opts.Storage,
		self:     opts.Self,
		reserve:  opts.ReserveBytes,
		log:      opts.Logger,
		ctx:      ctx,
		client:   opts.Client,
		metrics:  newMetrics(),
		limits:   opts.Limits,
		throttle: migration.NewThrottle(opts.Limits(nil)),
		forced:   map[int]uint64{},
		open:     map[uint32]*copying{},
		wanted:   map[uint32]wantedSnapshot{},
		backlogs: map[uint32]*backlog{},
		nextSend: map[string]time.Time{},
	}
	m.slots = migration.NewSlots(m.throttle)
	m.returnSlots = migration.NewSlots(m.throttle)
	m.leases = newSnapshotLeases(m)
	return m
}

// Follow applies the limits of a new map. It also deletes the partial snapshot of a replica
// that was forced into service while its node was down, because no migration ends for that
// replica. The node calls it always from the same goroutine.
func (m *Manager) Follow(cluster *clusterkit.Map) {
	m.throttle.Apply(m.limits(cluster))
	m.tally.Follow(cluster.PendingCopies)
	for i := range cluster.Partitions {
		p := &cluster.Partitions[i]
		if p.Forced > m.forced[i] && p.Primary == m.self.Node && m.storage.DiscardLoad(uint32(i)) == nil {
			m.forced[i] = p.Forced // after an error, it retries with the next map
		}
	}
}

// Sent charges the throttle for n bytes of a backlog that were sent to a node.
func (m *Manager) Sent(node string, n int) {
	migration.Owe(m.throttle.Out, n)
	m.metrics.out.Add(float64(n))
	m.mu.Lock()
	defer m.mu.Unlock()
	m.nextSend[node] = time.Now().Add(migration.Debt(m.throttle.Out))
}

// ChunkBytes returns how many bytes of a backlog to send at a time.
func (m *Manager) ChunkBytes() int { return m.throttle.ChunkBytes() }

// Debt returns how long to wait before more of a backlog is sent to a node. It leaves out what other
// copies have reserved since the last call of [Manager.Sent], because they could starve the backlog.
func (m *Manager) Debt(node string) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return min(time.Until(m.nextSend[node]), migration.Debt(m.throttle.Out))
}

// Close waits until all copies have ended, and closes the snapshots that other nodes
// read. The context of [New] must have ended before.
func (m *Manager) Close() {
	m.mu.Lock()
	m.closed = true
	m.mu.Unlock()
	m.wg.Wait()
	m.leases.shut()
}
