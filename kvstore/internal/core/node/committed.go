package node

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/disk/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/scan"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// This file reads the committed state of a whole partition.

var _ scan.Replica = (*replica)(nil)

// maxOver limits the memory that a snapshot uses for writes that are not yet stored.
const maxOver = 4 << 20

// Settle implements [scan.Replica].
func (r *replica) Settle(ctx context.Context, prefix []byte) (clock, epoch uint64, err error) {
	if epoch = r.Serving(); epoch == 0 {
		return 0, 0, engine.ErrNotServing
	}
	r.Lock()
	clock = r.node.clock.Now()
	r.Unlock()
	if err := r.awaitTransactions(ctx, epoch, prefix); err != nil {
		return 0, 0, err
	}
	r.Lock()
	last, committed, err := r.Last(epoch)
	if err != nil || committed {
		r.Unlock()
		return clock, epoch, err
	}
	done := r.WaitFor(last, nil)
	r.Unlock()
	select {
	case err := <-done:
		if err != nil {
			return 0, 0, engine.ErrNotServing
		}
		return clock, epoch, nil
	case <-ctx.Done():
		return 0, 0, errUnacknowledged(r.ID())
	}
}

// awaitTransactions waits until the log has the outcome of the transactions that have locked keys
// with the prefix.
func (r *replica) awaitTransactions(ctx context.Context, epoch uint64, prefix []byte) error {
	by := Request{}.caller(ctx)
	defer by.Task.Close()
	table, err := r.transactions(by.Task, epoch)
	if err != nil {
		return err
	}
	barrier := table.Barrier(func(key []byte) bool { return bytes.HasPrefix(key, prefix) }, by.Task.Wake)
	if barrier == nil {
		return nil
	}
	defer barrier.Close()
	for deadline := time.Now().Add(commitTimeout); !barrier.Passed(); {
		if !by.sleep(deadline) {
			return errLocked(r.ID())
		}
		if r.Serving() != epoch {
			return engine.ErrNotServing
		}
	}
	return nil
}

// eachCommitted calls f for the committed values of a small key space. A last copy that has lost
// keys gives what is left.
func (r *replica) eachCommitted(space byte, f func(key, value []byte, version partition.Position) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), commitTimeout)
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

// ReadSnapshot implements [scan.Replica].
func (r *replica) ReadSnapshot(ctx context.Context, prefix []byte) (*storage.ReadSnapshot, []storage.Write, error) {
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
