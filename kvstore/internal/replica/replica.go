package replica

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"runtime/debug"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/execute"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica/expiry"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// Replica is this node's replica of one partition. It embeds the engine's replica, which has the log,
// and adds the state of the keys that is not in the storage yet.
//
// A write is in three places, one after the other. It is pending while it is in the log but not
// committed. After the commit it is in the [overlay], in memory. Finally it is in the storage.
//
// Invariant: the storage with the overlay on top is the state after the last committed entry. So a
// write enters the overlay before it leaves the pending writes, and reaches the storage before it
// leaves the overlay. Readers look in the same order, and miss none.
type Replica struct {
	*engine.Replica
	node    *Node
	overlay overlay
	digests digests
	// gathered is set while the replica is in the [applier]'s list of replicas with new commits. It
	// keeps each further commit from adding the replica again.
	gathered atomic.Bool
	expiries *expiry.Schedule
	markers  markers
	// requests is what the requests share while this replica is the primary: the latches on keys,
	// the writes that are not committed yet, and the table of transactions.
	requests *execute.Partition
	// dirty has the keys for which this replica cannot serve a read by itself.
	dirty *execute.DirtyKeys
}

var latchSeed = maphash.MakeSeed()

func latchHash(key []byte) uint64 { return maphash.Bytes(latchSeed, key) }

func newReplica(n *Node, r *engine.Replica) *Replica {
	return &Replica{
		Replica:  r,
		node:     n,
		overlay:  overlay{limits: n.storage.Limits(), counter: n.storage.Counter(), cache: n.cache, owner: n.cache.NewOwner()},
		expiries: n.expirer.NewSchedule(),
		requests: execute.NewPartition(r.ID(), &n.absences, latchHash),
		dirty:    execute.NewDirtyKeys(latchHash),
	}
}

// Of returns the store's replica that belongs to a replica of the engine. The engine's has only the
// log, and the store's has the keys too.
func Of(r *engine.Replica) *Replica {
	state, _ := r.State().(*Replica)
	return state
}

// Logged implements [engine.State]. The engine calls it on every replica with the entries that have
// just entered the log. Their keys are dirty until the commit.
func (r *Replica) Logged(entries []partition.Entry) {
	decoder := effect.NewDecoder()
	defer decoder.Close()
	for _, e := range entries {
		decoded, err := decoder.Decode(e.Data)
		if err == nil {
			err = r.dirty.Logged(e.LSN, decoded.Effects)
		}
		if err != nil {
			r.Fail(err)
			return
		}
	}
}

// Commit implements [engine.State]. The engine calls it on every replica, primary or not, with the
// entries that have just been committed, in order. It adds their writes to the [overlay], where
// reads find them, and from where the [applier] later moves them to the storage.
func (r *Replica) Commit(entries []partition.Entry) {
	decoder := effect.NewDecoder()
	defer decoder.Close()
	for _, e := range entries {
		decoded, err := decoder.Decode(e.Data)
		if err != nil {
			r.Fail(err)
			return
		}
		r.commitEntry(e, decoded)
	}
	last := entries[len(entries)-1].LSN
	r.requests.Committed(last)
	r.dirty.Committed(last)
	r.node.committed.Notify()
}

// commitEntry makes the writes of one entry visible to reads, and passes them to the background work
// that follows commits.
func (r *Replica) commitEntry(e partition.Entry, decoded effect.Entry) {
	if decoded.Clock != 0 {
		r.node.clock.Observe(decoded.Clock)
	}
	applier := r.node.applier
	if r.overlay.full(decoded.Effects) {
		applier.freeze(r) // ends the current batch of writes, and queues it for the storage
	}
	// The schedule of expiries must learn of the writes before the [overlay] does. Once they
	// are in the overlay, the [applier] may store them, and report that to the schedule.
	r.expiries.Committed(e.LSN, decoded.Effects)

	logged := int64(len(e.Data))
	grown, begun := r.overlay.add(e.Position(), logged, decoded.Effects)
	applier.added(r, logged, grown, begun)

	r.markers.committed(decoded.Effects)
	if logged == 0 {
		// A no-op marks a position at which the engine compares the digests of the
		// replicas. The storage computes them, so it needs a batch that ends here.
		applier.freeze(r)
	}
	r.node.listeners.announceCommit(int(r.ID()), decoded.Effects)
}

// Deposed implements [engine.State]. The engine calls it when this replica stops being the primary.
func (r *Replica) Deposed() { r.requests.Deposed() }

// AfterApplied implements [engine.State]. It runs f when the storage has all entries that are
// committed now, and no later one.
func (r *Replica) AfterApplied(f func()) { r.node.applier.between(r, f) }

// Replaced implements [engine.State]. The engine calls it when a snapshot from another node has
// replaced the partition's data in the storage, so that what this replica has in memory is
// outdated.
func (r *Replica) Replaced(at partition.Position) {
	r.node.applier.clear(r)
	r.dirty.Replaced(at.LSN)
	r.expiries.Reset()
	r.node.stored.Notify()
}

// confirmPrimary returns nil if the replica was the only primary, in the given epoch, at some
// instant after the call. A valid lease proves that at once. Without one, it asks the other in-sync
// replicas.
func (r *Replica) confirmPrimary(ctx context.Context, epoch uint64) error {
	if r.Leased(epoch) {
		return nil
	}
	defer r.node.stopOnPanic()
	err := r.Confirm(ctx, epoch)
	if errors.Is(err, engine.ErrUnconfirmed) {
		return api.Errorf(api.CodeUnavailable, "%v", err)
	}
	return err
}

// stopOnPanic is deferred where a request changes the state of the replication protocol. A panic
// there may leave a replica half changed, so the node stops, and recovers from its log at the next
// start. The panic continues, so that the request fails too.
func (n *Node) stopOnPanic() {
	if value := recover(); value != nil {
		n.engine.Fail(fmt.Errorf("panic in the replication protocol: %v\n%s", value, debug.Stack()))
		panic(value)
	}
}
