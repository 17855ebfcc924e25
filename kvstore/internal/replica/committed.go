package replica

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
)

// maxRecentBytes limits how much of the [overlay] a [Snapshot] keeps in memory. If the overlay has more
// for its prefix, the snapshot waits until those writes are in the storage.
const maxRecentBytes = 4 << 20

// Snapshot has the committed keys of a partition with some prefix, at one instant. It consists of a
// snapshot of the storage, and the writes that were then only in the [overlay]. It can be
// read in pieces, from any key on. The storage cannot free the space of overwritten values until
// the snapshot is closed. Its methods may be called concurrently, except Close, which must be
// called last.
//
// Invariant: recent has the last write of each key whose state in stored is older than the instant.
type Snapshot struct {
	stored *storage.ReadSnapshot
	recent sortedWrites
	// acceptsLoss decides what Items does if the storage is known to have lost keys of this
	// partition. If it is set, Items yields the remaining keys. Otherwise it also yields an error
	// after them.
	acceptsLoss bool
}

// NewSnapshot returns the state that results from some writes on top of a snapshot of the storage.
// The writes are sorted, and have each key once. Features get their snapshots from [View.Snapshot].
func NewSnapshot(stored *storage.ReadSnapshot, recent []storage.Write) *Snapshot {
	var list []keyedChange
	for _, w := range recent {
		e := w.Effect
		at := partition.Position{Epoch: w.Epoch, LSN: w.LSN}
		list = append(list, keyedChange{string(e.Key), &change{kind: e.Kind, valueType: e.Type, value: e.Value, expires: e.Expires, at: at}})
	}
	return &Snapshot{stored: stored, recent: sortedWrites{list}}
}

// snapshot returns the committed keys with a prefix, whatever the role of the replica.
func (r *Replica) snapshot(ctx context.Context, prefix []byte) (*Snapshot, error) {
	return r.snapshotWith(ctx, prefix, r.overlay.shared)
}

// snapshotWith is like [Replica.snapshot]. recentOf returns the writes of the [overlay] with the prefix, and
// the memory that they keep.
func (r *Replica) snapshotWith(ctx context.Context, prefix []byte, recentOf func(prefix string) (sortedWrites, int64)) (*Snapshot, error) {
	for {
		// A write that moves from the [overlay] to the storage between the two reads would be in
		// neither. So the loop starts again if the overlay has dropped ("pruned") any writes
		// meanwhile. Otherwise the overlay has every committed write that the storage's snapshot
		// lacks.
		before := r.overlay.pruned()
		stored, err := r.node.storage.ReadSnapshot(r.ID())
		if err != nil {
			return nil, api.Errorf(api.CodeUnavailable, "partition-%d: %v", r.ID(), err)
		}
		recent, memory := recentOf(string(prefix))
		if r.overlay.pruned() != before {
			stored.Close()
			continue
		}
		if memory <= maxRecentBytes {
			return &Snapshot{stored: stored, recent: recent}, nil
		}
		stored.Close()
		if err := r.node.applier.catchUp(ctx, r); err != nil {
			return nil, err
		}
	}
}

// Items yields the items whose keys have the prefix and are not below from, in order. Expired values
// are among them. maxValue is as in [storage.ReadSnapshot.Items]. The caller may keep them.
//
// An error is that of the context, or one of [storage.ReadSnapshot.Items]. It ends the sequence,
// unless it is a [storage.ItemError]. That error stands for one damaged value and comes with its
// key, and the caller may go on to the next item.
func (s *Snapshot) Items(ctx context.Context, prefix, from []byte, maxValue int) iter.Seq2[storage.Item, error] {
	return func(yield func(storage.Item, error) bool) {
		// An [Iterator] merges the stored keys with the recent writes. It asks for one stored item
		// at a time, but the storage calls a function for each. So that function puts the item into
		// a slot, and advances the iterator until it has taken the item. That is faster than
		// iter.Pull.
		var slot itemSlot
		keys := newIterator(&slot, s.recentWrites(prefix, from), false)
		ended := false

		// yieldThrough yields the recent writes that sort before a stored item, and then that item
		// or the write that replaces it. damage is the error to yield with the item, if its value
		// is damaged. yieldThrough reports whether to go on.
		yieldThrough := func(stored storage.Item, damage error) bool {
			slot.item = stored
			for {
				_ = keys.Next() // a slot never fails
				entry := keys.Entry()
				if maxValue == storage.KeysOnly {
					entry.Data = nil
				}
				var err error
				if !keys.atRecent {
					err = damage
				}
				if entry.Key == nil {
					return false
				}
				if !entry.Deleted && !yield(entry.Item, err) {
					ended = true
					return false
				}
				if keys.atStored {
					return ctx.Err() == nil
				}
			}
		}
		yieldIntact := func(stored storage.Item) bool { return yieldThrough(stored, nil) }

		err := s.stored.Items(prefix, from, maxValue, yieldIntact)
		for {
			damage, ok := errors.AsType[*storage.ItemError](err)
			if !ok || !yieldThrough(storage.Item{Key: damage.Key}, damage) {
				break
			}
			afterDamage := append(slices.Clip(damage.Key), 0)
			err = s.stored.Items(prefix, afterDamage, maxValue, yieldIntact)
		}
		if ended {
			return
		}
		if failure := ctx.Err(); failure != nil || err != nil && !storage.Incomplete(err) {
			yield(storage.Item{}, cmp.Or(failure, err))
			return
		}
		yieldIntact(storage.Item{}) // the recent writes after the last stored key
		if !ended && err != nil && !s.acceptsLoss {
			yield(storage.Item{}, err)
		}
	}
}

// ReadAhead announces that the caller will read to the end: see [storage.ReadSnapshot.ReadAhead].
func (s *Snapshot) ReadAhead() { s.stored.ReadAhead() }

// CheckKeys lets a reader of the whole partition, such as a backup, notice that the storage has
// lost keys. The reader calls it as it advances. Each call counts the stored keys from where the
// last one ended up to the key below. The last call passes nil, and counts the rest. It returns an
// error if the number or the checksum of all keys differs from what the storage has recorded. See
// [storage.ReadSnapshot.CheckKeys].
func (s *Snapshot) CheckKeys(ctx context.Context, below []byte) error {
	return s.stored.CheckKeys(ctx, below)
}

// Close releases the snapshot. It must be called exactly once.
func (s *Snapshot) Close() { s.stored.Close() }

// recentWrites returns a function that gives the snapshot's writes from the [overlay] one by one: those
// with the prefix, beginning at the key from. See [recentWrites.next].
func (s *Snapshot) recentWrites(prefix, from []byte) func() storage.Entry {
	recent := &recentWrites{lists: s.recent.withPrefix(string(prefix), string(from))}
	return recent.next
}

// itemSlot passes stored items to an [Iterator] one at a time, for [Snapshot.Items]. That method
// puts the next item in whenever the iterator has reached the previous one. The items have their
// data, and none is a deletion.
type itemSlot struct{ item storage.Item }

func (s *itemSlot) Next() (storage.Entry, error) {
	return storage.Entry{Item: s.item, Size: len(s.item.Data)}, nil
}

func (s *itemSlot) Data(e storage.Entry) ([]byte, error) { return e.Data, nil }

func (s *itemSlot) Close() {}

// Each calls f for each committed key whose first byte is space. It implements [execute.Keys], and
// a new primary loads the records of its transactions with it. So it cannot use a [View], which
// would wait for those very transactions.
//
// If a damaged disk has lost keys of the partition, Each fails until a repair has tried to restore them.
// A missing record would otherwise abort a committed transaction. After that, it passes the remaining
// keys, so that a backup can save the partition.
func (r *Replica) Each(space byte, f func(key, value []byte, version partition.Position) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), CommitTimeout)
	defer cancel()
	prefix := []byte{space}
	snapshot, err := r.snapshotWith(ctx, prefix, r.overlay.copied)
	if err != nil {
		return err
	}
	defer snapshot.Close()
	snapshot.acceptsLoss = !r.awaitsRepair()

	var failures error
	for item, err := range snapshot.Items(context.Background(), prefix, prefix, storage.AllValues) {
		if err == nil {
			err = f(item.Key, item.Data, partition.Position{Epoch: item.Epoch, LSN: item.LSN})
		}
		failures = errors.Join(failures, err)
	}
	return r.withLossAdvice(failures)
}
