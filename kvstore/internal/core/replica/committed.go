package replica

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/disk/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// maxRecentBytes limits the memory that a snapshot uses for writes that are not yet stored.
const maxRecentBytes = 4 << 20

// Snapshot has the committed keys of a partition with some prefix, at one instant. It can be read in
// pieces, from any key on. It keeps overwritten data on the disk until it is closed. Its methods may
// be called concurrently, except Close, which must be called last.
//
// Invariant: recent has the last write of each key whose state in stored is older than the instant.
type Snapshot struct {
	stored *storage.ReadSnapshot
	// recent is sorted, and has each key once.
	recent []storage.Write
	// acceptsLoss is set if a partition that is known to lack keys gives the others without an error.
	acceptsLoss bool
}

// NewSnapshot returns the state that results from some writes on top of a snapshot of the storage.
// The writes are sorted, and have each key once. Features get their snapshots from [View.Snapshot].
func NewSnapshot(stored *storage.ReadSnapshot, recent []storage.Write) *Snapshot {
	return &Snapshot{stored: stored, recent: recent}
}

// snapshot returns the committed keys with a prefix, whatever the role of the replica.
func (r *Replica) snapshot(ctx context.Context, prefix []byte) (*Snapshot, error) {
	for {
		// The overlay must not be pruned between the two reads. Then it holds every committed
		// write that the storage's snapshot lacks. It may also hold newer ones.
		before := r.overlay.pruned()
		stored, err := r.node.storage.ReadSnapshot(r.ID())
		if err != nil {
			return nil, api.Errorf(api.CodeUnavailable, "partition-%d: %v", r.ID(), err)
		}
		over := r.overlay.under(string(prefix))
		if over.pruned == before && over.bytes <= maxRecentBytes {
			return NewSnapshot(stored, over.writes), nil
		}
		stored.Close()
		if over.pruned != before {
			continue
		}
		if err := r.node.applier.catchUp(ctx, r); err != nil {
			return nil, err
		}
	}
}

// Items yields the items whose keys have the prefix and are not below from, in order. Expired values
// are among them. With keysOnly, they have no data. The caller may keep them.
//
// An error is that of the context, or one of [storage.ReadSnapshot.Items]. It ends the sequence, unless
// it is a [storage.ItemError]. That comes with the key of the damaged value, and the caller may go on.
func (s *Snapshot) Items(ctx context.Context, prefix, from []byte, keysOnly bool) iter.Seq2[storage.Item, error] {
	return func(yield func(storage.Item, error) bool) {
		// The storage pushes its items, and the iterator pulls them. So they meet in a slot. That is
		// faster than iter.Pull.
		var slot itemSlot
		keys := newIterator(&slot, s.recentWrites(prefix, from), false)
		ended := false

		// yieldThrough yields the keys up to and including a stored one, whose value may have damage.
		// It reports whether to go on.
		yieldThrough := func(stored storage.Item, damage error) bool {
			slot.item = stored
			for {
				_ = keys.Next() // a slot never fails
				entry := keys.Entry()
				if keysOnly {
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

		err := s.stored.Items(prefix, from, keysOnly, yieldIntact)
		for {
			damage, ok := errors.AsType[*storage.ItemError](err)
			if !ok || !yieldThrough(storage.Item{Key: damage.Key}, damage) {
				break
			}
			afterDamage := append(slices.Clip(damage.Key), 0)
			err = s.stored.Items(prefix, afterDamage, keysOnly, yieldIntact)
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

// CheckKeys lets a reader of the whole partition notice lost keys. See [storage.ReadSnapshot.CheckKeys].
func (s *Snapshot) CheckKeys(ctx context.Context, below []byte) error {
	return s.stored.CheckKeys(ctx, below)
}

// Close releases the snapshot. It must be called exactly once.
func (s *Snapshot) Close() { s.stored.Close() }

// recentWrites returns the recent side of an [Iterator].
func (s *Snapshot) recentWrites(prefix, from []byte) func() storage.Entry {
	if bytes.Compare(from, prefix) < 0 {
		from = prefix
	}
	first, _ := slices.BinarySearchFunc(s.recent, from, func(w storage.Write, key []byte) int {
		return bytes.Compare(w.Effect.Key, key)
	})
	rest := s.recent[first:]
	return func() storage.Entry {
		if len(rest) == 0 || !bytes.HasPrefix(rest[0].Effect.Key, prefix) {
			return storage.Entry{}
		}
		w := &rest[0]
		rest = rest[1:]
		return recentEntry(w.Effect.Key, change{
			kind:      w.Effect.Kind,
			valueType: w.Effect.Type,
			value:     w.Effect.Value,
			expires:   w.Effect.Expires,
			at:        partition.Position{Epoch: w.Epoch, LSN: w.LSN},
		})
	}
}

// recentEntry returns a write in the form that an [Iterator] merges.
func recentEntry(key []byte, c change) storage.Entry {
	value := storage.Value{Data: c.value, Epoch: c.at.Epoch, LSN: c.at.LSN, Expires: c.expires, Type: c.valueType}
	return storage.Entry{
		Item:    storage.Item{Key: key, Value: value},
		Deleted: c.kind != effect.Set,
		Size:    len(c.value),
	}
}

// itemSlot is the stored side of an [Iterator] over a snapshot. Its owner puts in the next item
// whenever the iterator has reached the last one. The items have their data, and none is deleted.
type itemSlot struct{ item storage.Item }

func (s *itemSlot) Next() (storage.Entry, error) {
	return storage.Entry{Item: s.item, Size: len(s.item.Data)}, nil
}

func (s *itemSlot) Data(e storage.Entry) ([]byte, error) { return e.Data, nil }

func (s *itemSlot) Close() {}

// Each calls f for the committed values of a small key space. A last copy that has lost keys gives
// the others. It needs no [View], because a new primary loads its transactions with it.
func (r *Replica) Each(space byte, f func(key, value []byte, version partition.Position) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), CommitTimeout)
	defer cancel()
	prefix := []byte{space}
	snapshot, err := r.snapshot(ctx, prefix)
	if err != nil {
		return err
	}
	defer snapshot.Close()
	snapshot.acceptsLoss = true

	var failures error
	for item, err := range snapshot.Items(context.Background(), prefix, prefix, false) {
		if err == nil {
			err = f(item.Key, item.Data, partition.Position{Epoch: item.Epoch, LSN: item.LSN})
		}
		failures = errors.Join(failures, err)
	}
	return failures
}
