package replica

import (
	"bytes"
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/execute"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
)

// View reads many keys of one partition, for example for a scan. Like a GET, it never returns a
// stale value. On the primary, a reader takes three steps:
//
//  1. [Replica.Settle] waits for the writes that are under way, and returns the view.
//  2. [View.Snapshot] or [View.Range] opens the keys, and then checks that this node is still the
//     primary.
//  3. The reader leaves out the values that are [View.Expired], and passes their keys to
//     [View.DeleteExpired] before it answers.
//
// [Replica.CleanView] may replace the first step, on any in-sync replica.
//
// The keys are stored keys, see [command.StoredKey]. An error that wraps [engine.ErrNotServing]
// asks for another attempt, perhaps on another primary. A view holds no resources, and never
// changes.
//
// Invariant: while this node stays the primary, no write revives a value that the view calls
// expired. Every write that is not committed when Settle returns judges expiry by the view's clock
// or a later one, and so finds that value expired too.
type View struct {
	replica *Replica
	// epoch is the period of this replica as the primary in which Settle ran. clock is the time by
	// which the view judges expiry: the cluster's clock from before Settle began to wait.
	epoch, clock uint64
	// prefix is that of the clients' keys for which Settle has waited.
	prefix []byte
	// horizon is the time up to which a value counts as expired. It is above clock only on a follower.
	horizon uint64
	// clean is set if the view comes from [Replica.CleanView]. It then has no epoch.
	clean *execute.CleanScan
}

// Settle returns a [View] for reading many keys. It reads the clock, and then waits until all
// entries that are in the log are committed. Without that wait, the reader could report a value as
// expired although an EXPIRE in one of these entries has extended its life in time.
//
// Settle also waits for the transactions that have locked keys with the prefix, so that the reader
// does not see half of one. The prefix is that of clients' keys, without the byte for the database,
// and applies to all databases.
//
// It returns [engine.ErrNotServing] unless the replica is the primary, and [txn.ErrBehindLarge] if a large
// request keeps such keys locked.
func (r *Replica) Settle(ctx context.Context, prefix []byte) (View, error) {
	t := task.New()
	defer t.Close()
	stopWaking := context.AfterFunc(ctx, t.Wake)
	defer stopWaking()

	reader := &env{Replica: r, ctx: ctx, pacer: pacer{task: t, deadline: time.Now().Add(CommitTimeout)}}
	clock, epoch, err := r.requests.Settle(new(reader.interfaces()), prefix)
	if err != nil {
		return View{}, err
	}
	return View{replica: r, epoch: epoch, clock: clock, horizon: clock, prefix: prefix}, nil
}

// ConfirmedHead returns the position of the last committed entry, after it has checked that this node is
// still the primary. Unlike [Replica.Settle], it waits for no transaction.
func (r *Replica) ConfirmedHead(ctx context.Context) (partition.Position, error) {
	epoch := r.Serving()
	if epoch == 0 {
		return partition.Position{}, engine.ErrNotServing
	}
	head := r.Head()
	return head, r.confirmPrimary(ctx, epoch)
}

// Partition returns the ID of the partition.
func (v View) Partition() uint32 { return v.replica.ID() }

// Snapshot returns the keys with a prefix as they were at one instant during the call. The caller
// closes the snapshot. The replica was still current after that instant, so the caller may read
// the snapshot for as long as it likes, without calling [View.Confirm].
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

// UnconfirmedSnapshot is like [View.Snapshot], but does not check that this node is still the
// primary. It is for a reader that accepts stale keys: another node may have taken over, and have
// later writes.
func (v View) UnconfirmedSnapshot(ctx context.Context, prefix []byte) (*Snapshot, error) {
	r := v.replica
	if v.hasDirtyKeys() {
		return nil, errNotClean
	}
	if v.clean != nil {
		return r.snapshot(ctx, prefix)
	}
	table := r.requests.Loaded(v.epoch)
	if table == nil {
		return nil, engine.ErrNotServing
	}
	hasPrefix := func(key []byte) bool { return bytes.HasPrefix(key, v.prefix) }
	for {
		committed := r.Head().LSN
		snapshot, err := r.snapshot(ctx, prefix)
		if err != nil || table.WholeSince(committed, hasPrefix) {
			return snapshot, err
		}
		// A large request has begun to write since Settle, and the snapshot may have only some of its pieces.
		snapshot.Close()
		again, err := r.Settle(ctx, v.prefix)
		if err != nil {
			return nil, err
		}
		if again.epoch != v.epoch {
			return nil, engine.ErrNotServing
		}
	}
}

// Range returns an iterator over the keys k with from <= k < below, in rising order or in reverse.
// The iterator is already at its first key. Each key has a state that was current at some instant
// after the call, but unlike in a snapshot, these instants may differ. The caller closes the iterator.
func (v View) Range(ctx context.Context, from, below []byte, reverse bool) (*Iterator, error) {
	// The [overlay] must be opened first. A write moves from there to the storage, so a reader that
	// opened them in the other order could miss it in both.
	writes, _ := v.replica.overlay.sorted()
	inRange := writes.between(string(from), func(key string) bool { return key >= string(below) })
	recent := &recentWrites{lists: inRange, reverse: reverse}
	stored, err := v.replica.node.storage.Iterate(v.replica.ID(), from, below, reverse)
	if err != nil {
		return nil, err
	}
	keys := newIterator(stored, recent.next, reverse)
	keys.dirty = v.firstDirtyKey(from, below, reverse)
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

// Confirm returns nil if nothing that the caller has read through the view is stale. After Settle, the
// replica must still be the only primary for that. [View.Snapshot] and [View.Range] call it themselves.
func (v View) Confirm(ctx context.Context) error {
	if v.clean == nil {
		return v.replica.confirmPrimary(ctx, v.epoch)
	}
	if v.clean.Confirm() != nil {
		return errNotClean
	}
	return nil
}

// Expired reports whether a value had expired at the time when [Replica.Settle] was called.
func (v View) Expired(value storage.Value) bool {
	return value.Expires != 0 && value.Expires <= v.horizon
}

// MayHaveExpired reports whether the replica may now hold a client's value that is [View.Expired].
func (v View) MayHaveExpired() bool {
	return v.replica.expiries.Overdue(v.horizon) && v.replica.mayHaveTTLs()
}

// TTL returns the milliseconds that a value had left to live when [Replica.Settle] was called. It
// is 0 for a value that has expired, or never expires.
func (v View) TTL(value storage.Value) int64 {
	return int64(value.Expires - min(value.Expires, v.clock))
}

// DeleteExpired deletes values that are [View.Expired], unless they were overwritten since. Only
// then may the reader report them as absent. Otherwise they could reappear after a failover, if the
// next primary's clock is behind. It returns [engine.ErrNotServing] if this node has stopped being
// the primary since Settle, or if the view is a clean one. Without keys, it does nothing.
func (v View) DeleteExpired(ctx context.Context, keys [][]byte) error {
	if len(keys) == 0 {
		return nil
	}
	if v.clean != nil {
		return errNotClean
	}
	if err := v.replica.deleteExpired(ctx, keys); err != nil {
		return err
	}
	if v.replica.Serving() != v.epoch {
		return engine.ErrNotServing
	}
	return nil
}
