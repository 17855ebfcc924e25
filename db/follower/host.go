// Package follower serves the replicas of an application's partitions to their primaries, and saves the
// items that it has to remove from them. Package db sends the requests.
//
//   - host.go has the state of the replicas on a node.
//   - request.go stores and reads single keys, in the order that the primary has chosen.
//   - pending.go has that order, and the keys of the last write.
//   - localread.go decides whether a follower may serve a read.
//   - stall.go notices a storage that hangs, and evict.go takes a replica out of the in-sync set.
//   - eligible.go has what a replica needs to stay electable outside that set.
//   - compare.go finds the keys in which replicas differ, page by page.
//   - items.go reads given keys for a learner, and throttle.go limits the rate of a comparison.
//   - surplus.go finds the items that another replica lacks, and history.go asks it why.
//   - save.go saves such items before they are replaced or deleted, in the files of salvage.go.
//   - sequencer.go assigns the versions on a primary.
//   - encoding.go has the format of the messages, and shared.go chooses their connection.
package follower

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"github.com/skshohagmiah/clusterkit/clusterkit/degraded"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/latecommit"
	"github.com/skshohagmiah/clusterkit/db/ledger"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// Node is what a host needs from its node.
type Node struct {
	// ID and Store identify the replicas on this node.
	ID, Store string
	// Context ends when the node stops.
	Context context.Context
	// Map returns the newest map, or nil.
	Map func() *topology.Map
	// LeasedMap returns that map if the node's read lease covers it, and otherwise nil.
	LeasedMap func() *topology.Map
	// Joined reports whether the map shows an open session of this process.
	Joined    func(*topology.Map) bool
	IsPrimary func(*topology.Partition) bool
	Propose   func(context.Context, state.Command) error
	// GiveUp makes IsPrimary false for the rest of an epoch.
	GiveUp    func(partition int, epoch uint64)
	Sequencer *Sequencer
	Peers     *peer.Client
	// ExternalHTTP is the option of that name. Such a server may be unable to upgrade a connection.
	ExternalHTTP bool
	// Handle adds a route that only other nodes may call, and HandleUpgrade one for a handshake.
	Handle, HandleUpgrade func(pattern string, handler http.Handler)
	// Ledger is nil without a DB.
	Ledger   *ledger.Ledger
	Salvage  *Salvage
	Throttle Throttle
	Degraded *degraded.Monitor
	// Calls counts the goroutines that use the storage. A stopping node waits for them.
	Calls *wait.Group
	Log   *slog.Logger
}

// Host has the replicas of one node, and calls those of other nodes.
type Host struct {
	Node
	Storage appdata.Storage
	// GroupCommit, if set before the start, stores the items of requests in place of Storage.
	GroupCommit *appdata.GroupCommit
	// Guard knows the failed calls of Storage. It is nil without a DB.
	Guard *latecommit.Guard
	// BetweenBatches is nil without a DB. It runs a function on the primary while no batch is in flight.
	// The function calls markDirty for each key before it changes it, so that reads wait for all replicas.
	BetweenBatches func(ctx context.Context, partition int, change func(markDirty func(key string))) error

	// replicates is set if the application writes through a DB.
	replicates atomic.Bool
	// readsStopped is set by [OpStopReads].
	readsStopped atomic.Bool
	// checkedValue and checkedTombstone are set when [Host.checkStorage] has read back such an item.
	checkedValue, checkedTombstone atomic.Bool
	stores, reads                  stallDetector

	mu       sync.Mutex
	replicas map[int]*replica
}

// replica is what a node remembers about one partition. Nothing of it is stored: a process that
// restarts either catches up with the primary, or has the only in-sync replica.
type replica struct {
	// copying is held while the copier stores items.
	copying *semaphore.Weighted

	sequence sequenceState
	// storing is set while a request is in Storage.Store. Its keys are pending.
	storing atomic.Bool
	// failure is nil until the storage has failed a request.
	failure atomic.Pointer[failure]
	// lastEpoch is that of the last request of a DB, or of the last catch-up.
	lastEpoch atomic.Uint64

	// busy is held during a request, and guards the fields below.
	busy *semaphore.Weighted
	// began is the value of Partition.Began to which the items in the storage belong, or 0 if
	// this process has stored none.
	began uint64
	// syncedVersion is the version of the partition at the last [Host.syncAfterChange].
	syncedVersion uint64
	// condemned is set if the next copy must begin with an empty partition.
	condemned bool
}

// hasLeftovers reports whether the partition has restarted empty since the items were stored. r.busy is held.
func (r *replica) hasLeftovers(p *topology.Partition) bool { return r.began != 0 && r.began != p.Began }

// NewHost adds the routes of a host to a node that is not started yet.
func NewHost(node Node, storage appdata.Storage, guard *latecommit.Guard) *Host {
	h := &Host{Node: node, Storage: storage, Guard: guard, replicas: map[int]*replica{}}
	h.Handle(requestRoute.Pattern(), requestRoute.Serve(h.serve))
	h.Handle(listRoute.Pattern(), listRoute.Serve(h.list))
	h.Handle(itemsRoute.Pattern(), itemsRoute.Serve(h.items))
	h.Handle(historyRoute.Pattern(), historyRoute.Serve(h.history))
	return h
}

// Partition returns a partition of the newest map. The node must have a map.
func (h *Host) Partition(index int) *topology.Partition { return &h.Map().Partitions[index] }

func (h *Host) replica(partition int) *replica {
	h.mu.Lock()
	defer h.mu.Unlock()
	r := h.replicas[partition]
	if r == nil {
		r = &replica{copying: semaphore.NewWeighted(1), busy: semaphore.NewWeighted(1)}
		h.replicas[partition] = r
	}
	return r
}

// own returns the partition, if the member is its current replica on this node.
func (h *Host) own(partition int, member topology.Member) (*topology.Partition, error) {
	m := h.Map()
	if m == nil || !h.Joined(m) {
		return nil, errors.New("it has no session")
	}
	if partition < 0 || partition >= len(m.Partitions) {
		return nil, fmt.Errorf("there is no partition %d", partition)
	}
	p := &m.Partitions[partition]
	if current, _ := state.CopyOn(p, h.ID, h.Store); current != member || !p.IsMember(member) {
		return nil, fmt.Errorf("its map does not show that replica of %s", p.ID)
	}
	return p, nil
}

// Copying calls a function that copies a partition to this node. It first waits for a request that
// is still in the storage, so a replica with a hanging disk does not rejoin.
func (h *Host) Copying(ctx context.Context, p *topology.Partition, copyItems func() error) error {
	r := h.replica(p.Index)
	if err := r.busy.Acquire(ctx, 1); err != nil {
		return err
	}
	if err := h.saveLeftovers(ctx, r, p); err != nil {
		r.busy.Release(1)
		return err
	}
	r.began = p.Began
	r.condemned = r.condemned && !h.isEligible(p.Index) // its eviction has failed, and it can be elected
	err := h.deleteCondemned(ctx, r, h.Partition(p.Index))
	if err == nil {
		err = r.copying.Acquire(ctx, 1)
	}
	r.busy.Release(1)
	if err != nil {
		return err
	}
	defer r.copying.Release(1)
	return copyItems()
}

// deleteCondemned empties a learner that is corrupt, or ahead of its primary. r.busy is held.
func (h *Host) deleteCondemned(ctx context.Context, r *replica, p *topology.Partition) error {
	if !r.condemned {
		return nil
	}
	// The replicas that passed the verification may have failed since.
	isSource := func(member topology.Member) bool { return member.Node != h.ID && h.isReadable(ctx, p.Index, member) }
	if !slices.ContainsFunc(p.InSync, isSource) {
		return errors.New("the corrupt replica is kept until an in-sync replica is readable")
	}
	if err := h.Storage.Delete(ctx, p.ID); err != nil {
		return err
	}
	r.condemned = false
	// A write of Replicate that was just deleted here may not have reached the source yet.
	_ = sleep.For(ctx, state.RequestTime)
	return nil
}

func (h *Host) isReadable(ctx context.Context, partition int, member topology.Member) bool {
	ctx, cancel := context.WithTimeout(ctx, StallTime)
	defer cancel()
	_, err := h.List(ctx, partition, member, appdata.Extent{}.Next(appdata.BatchBytes), Listing{})
	return err == nil
}

// Release deletes a partition that has moved away. It waits for a request that is still in the
// storage, which could otherwise leave items behind. It first saves the last copies.
func (h *Host) Release(ctx context.Context, partitionID string) error {
	p, err := state.PartitionByID(h.Map(), partitionID)
	if err != nil {
		return err
	}
	r := h.replica(p.Index)
	if err := r.busy.Acquire(ctx, 1); err != nil {
		return err
	}
	defer r.busy.Release(1)
	// A corrupt replica may be unreadable, and its verification has already copied what it could.
	if err := h.saveBeforeRelease(ctx, r, p); err != nil && !r.condemned {
		return fmt.Errorf("check that other nodes have the items: %w", err)
	}
	r.sequence.clearPending()
	r.condemned = false
	return h.Storage.Delete(ctx, partitionID)
}

// discardLeftovers empties a replica that was assigned when its partition lost all data. Such a
// replica is in sync at once, but may still hold a part of an unfinished copy. r.busy is held.
func (h *Host) discardLeftovers(ctx context.Context, r *replica, p *topology.Partition, member topology.Member) error {
	if err := h.saveLeftovers(ctx, r, p); err != nil {
		return err
	}
	if r.hasLeftovers(p) && member.Incarnation == p.Began {
		if err := r.copying.Acquire(ctx, 1); err != nil {
			return err
		}
		defer r.copying.Release(1)
		if err := h.Storage.Delete(ctx, p.ID); err != nil {
			return err
		}
	}
	r.began = p.Began
	return nil
}

// ErrUnsupported is returned for a node whose program does not serve the request.
var ErrUnsupported = errors.New("the nodes run different programs: call NewDB on all of them or on none")

// Address returns the HTTP address of a node that is up.
func (h *Host) Address(nodeID string) (string, error) {
	n := h.Map().Node(nodeID)
	if n == nil || !n.Alive {
		return "", peer.ErrDown
	}
	return n.IP, nil
}

// Detached calls a function that uses the storage, and returns when the context ends at the latest.
// A call that hangs in the kernel ignores any context, so the function may then still be running.
func Detached[T any](ctx context.Context, h *Host, call func() (T, error)) (T, error) {
	var result T
	done := make(chan error, 1)
	h.Calls.Go(func() {
		var err error
		result, err = call()
		done <- err
	})
	select {
	case err := <-done:
		return result, err
	case <-ctx.Done():
		var none T
		return none, fmt.Errorf("the storage has not responded: %w", context.Cause(ctx))
	}
}
