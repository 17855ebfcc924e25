package replica

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/disk/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

// View reads many keys of one partition on its primary, as strictly as a GET reads one. A reader
// takes three steps:
//
//  1. [Replica.Settle] waits for the writes that are under way, and returns the view.
//  2. [View.Snapshot] or [View.Range] opens the keys, and then confirms the primary.
//  3. The reader leaves out the values that are [View.Expired], and passes their keys to
//     [View.DeleteExpired] before it answers.
//
// Keys are encoded as in the storage. An error that wraps [engine.ErrNotServing] asks for another
// attempt, perhaps on another primary. A view holds no resources, and never changes.
//
// Invariant: while the epoch lasts, every write that is not committed when Settle returns is
// evaluated at the view's clock or later. So no such write revives a value that the view calls expired.
type View struct {
	replica *Replica
	// epoch is the one in which the replica served, and clock is the node's clock from before the wait.
	epoch, clock uint64
}

// Settle reads the clock, and waits until all entries that were appended before are committed. One
// of them may extend the life of a value that has expired since. Settle also waits for the
// transactions that have locked keys with the prefix, as clients write it, in any database. It
// returns [engine.ErrNotServing] unless the replica serves.
func (r *Replica) Settle(ctx context.Context, prefix []byte) (View, error) {
	t := task.New()
	defer t.Close()
	stopWaking := context.AfterFunc(ctx, t.Wake)
	defer stopWaking()

	reader := &env{Replica: r, ctx: ctx, deadline: time.Now().Add(CommitTimeout), task: t}
	clock, epoch, err := r.requests.Settle(new(reader.interfaces()), prefix)
	if err != nil {
		return View{}, err
	}
	return View{replica: r, epoch: epoch, clock: clock}, nil
}

// Partition returns the ID of the partition.
func (v View) Partition() uint32 { return v.replica.ID() }

// Snapshot returns the keys with a prefix as they were at one instant during the call. The caller
// closes the snapshot. It needs no further confirmation, because it never changes.
func (v View) Snapshot(ctx context.Context, prefix []byte) (*Snapshot, error) {
	snapshot, err := v.UnconfirmedSnapshot(ctx, prefix)
	if err != nil {
		return nil, err
	}
	if err := v.Confirm(ctx); err != nil {
		snapshot.Close()
		return nil, err
	}
	return snapshot, nil
}

// UnconfirmedSnapshot is [View.Snapshot] for a reader that accepts stale keys. A newer primary may
// have later writes.
func (v View) UnconfirmedSnapshot(ctx context.Context, prefix []byte) (*Snapshot, error) {
	return v.replica.snapshot(ctx, prefix)
}

// Range returns an iterator that is at the first key from one key to below another, in either
// direction. Each key has a state that was current at some instant after the call. A range is
// cheaper to open than a snapshot, because it copies nothing. The caller closes the iterator.
func (v View) Range(ctx context.Context, from, below []byte, reverse bool) (*Iterator, error) {
	// The overlay comes first, because writes move from there to the storage.
	recent := v.replica.overlay.ordered(string(from), string(below), reverse)
	stored, err := v.replica.node.storage.Iterate(v.replica.ID(), from, below, reverse)
	if err != nil {
		return nil, err
	}
	keys := newIterator(stored, recent.next, reverse)
	err = keys.Next()
	if err == nil {
		err = v.Confirm(ctx)
	}
	if err != nil {
		keys.Close()
		return nil, err
	}
	return keys, nil
}

// Confirm returns nil if the replica was still the only primary at some instant after the call. Then
// nothing that the caller has read from the replica since Settle is stale. [View.Snapshot] and
// [View.Range] call it themselves.
func (v View) Confirm(ctx context.Context) error { return v.replica.confirmPrimary(ctx, v.epoch) }

// Expired reports whether a value had expired at the view's clock.
func (v View) Expired(value storage.Value) bool {
	return value.Expires != 0 && value.Expires <= v.clock
}

// TTL returns the milliseconds that were left to a value at the view's clock. It is 0 for a value
// that has expired, or never expires.
func (v View) TTL(value storage.Value) int64 {
	return int64(value.Expires - min(value.Expires, v.clock))
}

// DeleteExpired deletes values that are [View.Expired], unless they were overwritten since. Only then
// may the reader report them as absent: a later primary with a slower clock could still return them.
// It returns [engine.ErrNotServing] if the view's epoch has ended. Without keys, it does nothing.
func (v View) DeleteExpired(ctx context.Context, keys [][]byte) error {
	if len(keys) == 0 {
		return nil
	}
	if err := v.replica.deleteExpired(ctx, keys); err != nil {
		return err
	}
	if v.replica.Serving() != v.epoch {
		return engine.ErrNotServing
	}
	return nil
}
