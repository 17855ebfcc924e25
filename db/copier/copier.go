// Package copier copies the partitions of an application between nodes. It is the hook behind
// clusterkit.ClusterKit.CopyPartitions.
//
// The node that needs a partition is the target. It asks a source, which is a node with a complete
// copy, for one batch of items after the other, in the order of their keys. Its cursor is the last key
// that it has stored. All complete copies have the same order, so the cursor is valid on each.
//
//   - transfer.go is the target's side: the slot, the choice of the source, and the loop.
//   - fetch.go asks for one batch, and held.go tells the source which items it can leave out.
//   - serve.go is the source's side.
//   - batch.go has the format. readback.go checks the application's storage.
//   - progress.go says how far a copy is, and measure.go how large it will be.
package copier

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
)

// Node is what the copier needs from its node.
type Node struct {
	// Map returns the newest map. Watch delivers the current one and later ones, until the context ends.
	Map        func() *topology.Map
	Watch      func(context.Context) <-chan *topology.Map
	HoldsLease func() bool
	// ID and Store identify the copies on this node.
	ID, Store string
	Peers     *peer.Client
	// Progressed is called after each batch of a partition that this node receives.
	Progressed func(partition int)
	// SaveLost saves local items before other values with the same versions replace them.
	SaveLost   func(partitionID string, items []appdata.Item) error
	Tombstones Tombstones
	Log        *slog.Logger
}

// Tombstones says what the storage may do with the items of deleted keys.
type Tombstones int

const (
	KeepsTombstones Tombstones = iota
	DropsTombstones
)

// Copier receives and sends the copies of one node.
type Copier struct {
	node    Node
	storage appdata.Storage

	limits   func(metadata map[string]string) migration.Settings
	throttle *migration.Throttle
	// receiving has a slot for each copy that this node makes, and sending one for each batch
	// that it has in memory for another node.
	receiving, sending *migration.Slots
	tally              migration.Tally

	// valueWasReadBack and deletionWasReadBack are set when the storage has returned such an item.
	valueWasReadBack, deletionWasReadBack atomic.Bool

	mu sync.Mutex
	// transfers has the copies that this node makes. They outlast a failed call of Copy.
	transfers map[copyID]*transfer
	// finished counts the copies that this process has made, and finishedBytes adds up their sizes.
	finished, finishedBytes uint64
}

// copyID identifies one assignment of a partition to this node.
type copyID struct {
	partition int
	member    topology.Member
}

// New returns the copier of a node.
func New(node Node, storage appdata.Storage) *Copier {
	throttle := migration.NewThrottle(migration.Defaults())
	return &Copier{
		node:      node,
		storage:   storage,
		limits:    migration.Limits(migration.Defaults(), node.Log),
		throttle:  throttle,
		receiving: migration.NewSlots(throttle),
		sending:   migration.NewSlots(throttle),
		transfers: map[copyID]*transfer{},
	}
}

// Storage returns the argument of [New].
func (c *Copier) Storage() appdata.Storage { return c.storage }

// Run applies the limits and the pauses of each new map, until the context ends.
func (c *Copier) Run(ctx context.Context) {
	for m := range c.node.Watch(ctx) {
		limits := c.limits(m.Metadata)
		if slices.ContainsFunc(m.Partitions, func(p topology.Partition) bool { return state.Endangered(m, &p) }) {
			limits.BytesPerSecond = 0 // no limit, because a stopping node waits only for seconds
		}
		c.throttle.Apply(limits)
		c.tally.Follow(m.PendingCopies)
		c.receiving.Grant()
		c.sending.Grant()
	}
}

// Copy makes a copy on this node, and returns nil when it is complete. After an error, the next call
// continues at the cursor. All calls for a copy have the same context, which ends with the copy.
//
// The cursor is right only while every new write reaches this node. So it belongs to one assignment,
// which ends with the node's session, and it is never saved.
func (c *Copier) Copy(ctx context.Context, partition int, member topology.Member) error {
	id := copyID{partition, member}
	c.mu.Lock()
	t := c.transfers[id]
	if t == nil {
		t = newTransfer(c, partition)
		c.transfers[id] = t
		context.AfterFunc(ctx, func() { c.forget(id) })
	}
	c.mu.Unlock()
	return t.run(ctx)
}

// Pace waits until this node may read that many more bytes for other bulk work, such as a verification.
func (c *Copier) Pace(ctx context.Context, bytes int) { c.paceAll(ctx, c.throttle.Out, bytes) }

// PaceReceiving is like [Copier.Pace], for bytes that another node has read for this one.
func (c *Copier) PaceReceiving(ctx context.Context, bytes int) { c.paceAll(ctx, c.throttle.In, bytes) }

// ChargeSending counts bytes that this node has read for another one. It returns how long that node
// should wait before it asks for more.
func (c *Copier) ChargeSending(bytes int) time.Duration {
	migration.Owe(c.throttle.Out, bytes)
	return migration.Debt(c.throttle.Out)
}

// PageBytes returns the size of a page that suits the rate limit.
func (c *Copier) PageBytes() int { return migration.ChunkBytes(c.throttle.Rate()) }

func (c *Copier) paceAll(ctx context.Context, limiter *rate.Limiter, bytes int) {
	for bytes > 0 && ctx.Err() == nil {
		bytes -= c.pace(ctx, limiter, bytes)
	}
}

func (c *Copier) forget(id copyID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.transfers, id)
}

// Report returns the state of a copy, and false if the copier has not begun it.
func (c *Copier) Report(partition int, member topology.Member) (migration.Report, bool) {
	c.mu.Lock()
	t := c.transfers[copyID{partition, member}]
	c.mu.Unlock()
	if t == nil {
		return migration.Report{}, false
	}
	return t.report(), true
}

// Intake returns what this node has received in the current rebalance.
func (c *Copier) Intake() migration.Intake { return c.tally.Intake(c.throttle.Current()) }

func (c *Copier) countFinished(bytes uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.finished++
	c.finishedBytes += bytes
}

// usualSize returns the average size of the copies that this process has made, or 0.
func (c *Copier) usualSize() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.finishedBytes / max(1, c.finished)
}
