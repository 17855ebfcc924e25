package replica

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"runtime/debug"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/expiry"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/primary"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// Replica is this node's copy of one partition: the engine's replica, and the
// state of the keys that is not in the storage yet.
//
// Invariant: the storage with the overlay on top is the state after the last committed entry. So a
// write enters the overlay before it leaves the pending writes, and reaches the storage before it
// leaves the overlay. Readers look in the same order, and miss none.
type Replica struct {
	*engine.Replica
	node    *Node
	overlay overlay
	digests digests
	// gathered is set while the applier knows that the replica has committed entries.
	gathered atomic.Bool
	expiries *expiry.Schedule
	markers  markers
	// requests has the latches, the pending writes and the transactions.
	requests *primary.Partition
	// decoded is the memory for the effects of a small entry in Commit.
	decoded [4]effect.Effect
}

var latchSeed = maphash.MakeSeed()

func latchHash(key []byte) uint64 { return maphash.Bytes(latchSeed, key) }

func newReplica(n *Node, r *engine.Replica) *Replica {
	return &Replica{
		Replica:  r,
		node:     n,
		overlay:  overlay{limits: n.storage.Limits(), cache: n.cache, owner: n.cache.NewOwner()},
		expiries: n.expirer.NewSchedule(),
		requests: primary.NewPartition(r.ID(), &n.absences, latchHash),
	}
}

// Of returns the replica that has the keys of a replica of the engine.
func Of(r *engine.Replica) *Replica {
	state, _ := r.State().(*Replica)
	return state
}

// Commit implements [engine.State]. It makes committed entries visible to reads
// and queues them for the storage.
func (r *Replica) Commit(entries []partition.Entry) {
	applier := r.node.applier
	defer clear(r.decoded[:])
	for _, e := range entries {
		decoded, err := effect.DecodeInto(r.decoded[:], e.Data)
		if err != nil {
			r.Fail(err)
			return
		}
		if decoded.Clock != 0 {
			r.node.clock.Observe(decoded.Clock)
		}
		if r.overlay.full(decoded.Effects) {
			applier.freeze(r)
		}
		logged := int64(len(e.Data))
		r.expiries.Committed(e.LSN, decoded.Effects) // first, because the applier may store the entry at once
		grown, begun := r.overlay.add(e.Position(), logged, decoded.Effects)
		applier.added(r, logged, grown, begun)
		r.markers.committed(decoded.Effects)
		if logged == 0 {
			applier.freeze(r) // the digest at a mark is needed
		}
		for _, listener := range r.node.listeners.current() {
			listener(int(r.ID()), decoded.Effects)
		}
	}
	r.requests.Committed(entries[len(entries)-1].LSN)
	r.node.committed.Announce()
}

// Deposed implements [engine.State].
func (r *Replica) Deposed() { r.requests.Deposed() }

// AfterApplied implements [engine.State].
func (r *Replica) AfterApplied(f func()) { r.node.applier.between(r, f) }

// Replaced implements [engine.State].
func (r *Replica) Replaced() {
	r.node.applier.clear(r)
	r.expiries.Reset()
	r.node.stored.Announce()
}

// confirmPrimary returns nil if the replica was the only primary, in the given epoch, at
// some instant after the call.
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
