package node

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/execute"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/op"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
)

// Value is a value and the position of the write that created it.
type Value struct {
	Data    []byte
	Version partition.Position
	// TTL is the remaining time to live in milliseconds, 0 if the value does
	// not expire.
	TTL int64
}

// replica is this node's copy of one partition: the engine's replica, and the
// state of the keys that is not in the storage yet.
type replica struct {
	*engine.Replica
	node    *Node
	overlay overlay
	digests digests
	// gathered is set while the applier knows that the replica has committed entries.
	gathered   atomic.Bool
	nextExpiry nextExpiry
	// pending is guarded by the lock of the engine's replica.
	pending execute.Pending
}

func newReplica(n *Node, r *engine.Replica) *replica {
	state := &replica{Replica: r, node: n}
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
	for _, e := range entries {
		decoded, err := op.Decode(e.Data)
		if err != nil {
			r.Fail(err)
			return
		}
		if decoded.Clock != 0 {
			r.node.clock.Observe(decoded.Clock)
		}
		size := int64(0)
		for i := range decoded.Ops {
			size += storage.Cost(len(decoded.Ops[i].Key), len(decoded.Ops[i].Value))
		}
		if r.overlay.full(size, len(decoded.Ops), limits) {
			applier.freeze(r)
		}
		logged := int64(len(e.Data))
		grown, begun := r.overlay.add(e.Position(), logged, decoded.Ops)
		applier.added(r, logged, grown, begun)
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
	r.nextExpiry.lower(0)
	r.node.stored.Announce()
}

// read returns the committed value of a key. To be linearizable, it reads the
// value first and then checks that no other node leads the partition.
func (r *replica) read(ctx context.Context, key []byte) (Value, error) {
	epoch := r.Serving()
	if epoch == 0 {
		return Value{}, engine.ErrNotServing
	}
	item, err := r.committed(command.AppendUserKey(make([]byte, 0, 64), key), true)
	if err != nil {
		return Value{}, err
	}
	ttl := int64(0)
	if item.Expires != 0 {
		clock := r.node.clock.Now()
		if item.Expires <= clock {
			return r.readExpired(ctx, key)
		}
		ttl = int64(item.Expires - clock)
	}
	if err := r.confirmPrimary(ctx, epoch); err != nil {
		return Value{}, err
	}
	if !item.Found {
		return Value{}, api.ErrNotFound
	}
	return Value{Data: item.Data, Version: item.Version, TTL: ttl}, nil
}

// readExpired answers a read that found an expired value. It deletes the value
// first and reports the key as absent once the deletion is committed. If the
// key was written in the meantime, it returns the new value.
func (r *replica) readExpired(ctx context.Context, key []byte) (Value, error) {
	results, err := r.execute(ctx, api.Batch{Commands: []api.Command{{Op: api.OpGet, Key: key}}})
	if err != nil {
		return Value{}, err
	}
	if !results[0].Found {
		return Value{}, api.ErrNotFound
	}
	return Value{Data: results[0].Value, Version: parseVersion(results[0].Version), TTL: results[0].TTL}, nil
}

// confirmPrimary returns nil if the replica was the only primary, in the given epoch, at
// some instant after the call.
func (r *replica) confirmPrimary(ctx context.Context, epoch uint64) error {
	if r.Leased(epoch) {
		return nil
	}
	err := r.Confirm(ctx, epoch)
	if errors.Is(err, engine.ErrUnconfirmed) {
		return api.Errorf(api.CodeUnavailable, "%v", err)
	}
	return err
}

// committed returns the committed state of a key on this node. This alone is
// not a linearizable read. If mayWait is false and the state must be read from
// disk, it returns errNotInMemory.
func (r *replica) committed(key []byte, mayWait bool) (command.Item, error) {
	if item, ok := r.overlay.item(key); ok {
		return item, nil
	}
	return r.stored(key, mayWait)
}
