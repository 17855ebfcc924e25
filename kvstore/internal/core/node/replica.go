package node

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/execute"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/expiry"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/disk/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// replica is this node's copy of one partition: the engine's replica, and the
// state of the keys that is not in the storage yet.
type replica struct {
	*engine.Replica
	node    *Node
	overlay overlay
	digests digests
	// gathered is set while the applier knows that the replica has committed entries.
	gathered atomic.Bool
	expiries *expiry.Schedule
	pending  execute.Pending
	latches  latches
	txns     transactions
	// decoded is the memory for the operations of a small entry in Commit.
	decoded [4]effect.Effect
}

func newReplica(n *Node, r *engine.Replica) *replica {
	state := &replica{Replica: r, node: n, expiries: n.expirer.NewSchedule()}
	state.overlay.cache, state.overlay.owner = n.cache, n.cache.owner()
	return state
}

// own returns what newReplica has attached to a replica of the engine.
func own(r *engine.Replica) *replica {
	state, _ := r.State().(*replica)
	return state
}

// replica returns this node's replica of a partition, or nil if it has none.
func (n *Node) replica(id uint32) *replica {
	if r := n.Replica(id); r != nil {
		return own(r)
	}
	return nil
}

// Commit implements [engine.State]. It makes committed entries visible to reads
// and queues them for the storage.
func (r *replica) Commit(entries []partition.Entry) {
	applier, limits := r.node.applier, r.node.storage.Limits()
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
		r.node.reportWrites(r.ID(), decoded.Effects)
		size := int64(0)
		for i := range decoded.Effects {
			size += storage.Cost(len(decoded.Effects[i].Key), len(decoded.Effects[i].Value))
		}
		if r.overlay.full(size, len(decoded.Effects), limits) {
			applier.freeze(r)
		}
		logged := int64(len(e.Data))
		r.expiries.Committed(e.LSN, decoded.Effects) // first, because the applier may store the entry at once
		grown, begun := r.overlay.add(e.Position(), logged, decoded.Effects)
		applier.added(r, logged, grown, begun)
		r.node.reportLocks(decoded.Effects)
		if logged == 0 {
			applier.freeze(r) // the digest at a mark is needed
		}
	}
	r.pending.Committed(entries[len(entries)-1].LSN)
	r.node.committed.Announce()
}

// Deposed implements [engine.State].
func (r *replica) Deposed() { r.pending.Clear() }

// AfterApplied implements [engine.State].
func (r *replica) AfterApplied(f func()) { r.node.applier.between(r, f) }

// Replaced implements [engine.State].
func (r *replica) Replaced() {
	r.node.applier.clear(r)
	r.expiries.Reset()
	r.node.stored.Announce()
}

// ConfirmPrimary returns nil if the replica was the only primary, in the given epoch, at
// some instant after the call.
func (r *replica) ConfirmPrimary(ctx context.Context, epoch uint64) error {
	if r.Leased(epoch) {
		return nil
	}
	err := r.Confirm(ctx, epoch)
	if errors.Is(err, engine.ErrUnconfirmed) {
		return api.Errorf(api.CodeUnavailable, "%v", err)
	}
	return err
}
