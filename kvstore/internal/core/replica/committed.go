package replica

import (
	"context"
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/disk/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

// This file reads the committed state of a whole partition.

// maxOver limits the memory that a snapshot uses for writes that are not yet stored.
const maxOver = 4 << 20

// Settle reads the clock, and waits until all entries that were appended before are committed. It
// also waits for the transactions that have locked keys whose names have the prefix. It returns
// [engine.ErrNotServing] unless the replica serves.
func (r *Replica) Settle(ctx context.Context, prefix []byte) (clock, epoch uint64, err error) {
	t := task.New()
	defer t.Close()
	defer context.AfterFunc(ctx, t.Wake)()
	reader := &env{Replica: r, ctx: ctx, deadline: time.Now().Add(CommitTimeout), task: t}
	return r.requests.Settle(new(reader.interfaces()), prefix)
}

// Each calls f for the committed values of a small key space. A last copy that has lost
// keys gives what is left.
func (r *Replica) Each(space byte, f func(key, value []byte, version partition.Position) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), CommitTimeout)
	defer cancel()
	prefix := []byte{space}
	snapshot, recent, err := r.ReadSnapshot(ctx, prefix)
	if err != nil {
		return err
	}
	defer snapshot.Close()
	values := map[string]storage.Value{}
	if err = snapshot.Items(prefix, prefix, false, func(i storage.Item) bool {
		values[string(i.Key)] = i.Value
		return true
	}); storage.Incomplete(err) {
		err = nil
	}
	for _, w := range recent {
		if values[string(w.Op.Key)] = (storage.Value{Data: w.Op.Value, Epoch: w.Epoch, LSN: w.LSN}); w.Op.Kind == effect.Delete {
			delete(values, string(w.Op.Key))
		}
	}
	for key, v := range values {
		err = errors.Join(err, f([]byte(key), v.Data, partition.Position{Epoch: v.Epoch, LSN: v.LSN}))
	}
	return err
}

// ReadSnapshot returns a snapshot of the storage, and the committed writes with the prefix that it
// may lack, sorted by key. The caller closes the snapshot.
func (r *Replica) ReadSnapshot(ctx context.Context, prefix []byte) (*storage.ReadSnapshot, []storage.Write, error) {
	for {
		// The overlay must not be pruned between the two reads. Then it holds every committed
		// write that the snapshot lacks. It may also hold newer ones.
		before := r.overlay.pruned()
		snapshot, err := r.node.storage.ReadSnapshot(r.ID())
		if err != nil {
			return nil, nil, api.Errorf(api.CodeUnavailable, "partition-%d: %v", r.ID(), err)
		}
		over := r.overlay.under(string(prefix))
		if over.pruned == before && over.bytes <= maxOver {
			return snapshot, over.writes, nil
		}
		snapshot.Close()
		if over.pruned == before {
			if err := r.node.applier.catchUp(ctx, r); err != nil {
				return nil, nil, err
			}
		}
	}
}
