package node

import (
	"context"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/scan"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
)

// This file reads the committed state of a whole partition.

var _ scan.Replica = (*replica)(nil)

// maxOver limits the memory that a snapshot uses for writes that are not yet stored.
const maxOver = 4 << 20

// Settle implements [scan.Replica].
func (r *replica) Settle(ctx context.Context) (clock, epoch uint64, err error) {
	if epoch = r.Serving(); epoch == 0 {
		return 0, 0, engine.ErrNotServing
	}
	r.Lock()
	clock = r.node.clock.Now()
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
