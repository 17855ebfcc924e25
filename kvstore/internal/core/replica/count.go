package replica

import (
	"bytes"
	"context"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/disk/storage"
)

// maxExactCount is the number of keys up to which a partition deletes its expired values
// before it is counted. In larger partitions, they count until the expirer has deleted them.
const maxExactCount = 4096

// Count returns the number of keys in a space. It includes every write that was acknowledged before
// the call. It fails if the storage cannot give the number, for example on a full disk.
func (r *Replica) Count(ctx context.Context, space byte) (int64, error) {
	view, err := r.Settle(ctx, nil)
	if err != nil {
		return 0, err
	}
	keys, err := r.countCommitted(ctx, space)
	if err == nil && keys > 0 && keys <= maxExactCount && r.expiries.Overdue(view.clock) {
		keys, err = r.countUnexpired(ctx, view, space, keys)
	}
	if err != nil {
		return 0, err
	}
	return keys, view.Confirm(ctx)
}

// countCommitted moves the committed writes to the storage, and counts the keys there.
func (r *Replica) countCommitted(ctx context.Context, space byte) (int64, error) {
	if r.node.engine.DiskFull() && r.overlay.newest() != nil {
		return 0, engine.ErrNoSpace
	}
	if err := r.node.applier.catchUp(ctx, r); err != nil {
		return 0, err
	}
	return r.node.storage.Count(ctx, r.ID(), space)
}

// countUnexpired deletes the expired ones among the stored keys, and counts the rest.
func (r *Replica) countUnexpired(ctx context.Context, view View, space byte, stored int64) (int64, error) {
	var expired [][]byte
	limit := 2 * stored // it leaves room for keys that were stored since
	err := r.node.storage.Expiries(r.ID(), []byte{space}, []byte{space + 1}, func(key []byte, expires uint64) bool {
		if view.Expired(storage.Value{Expires: expires}) {
			expired = append(expired, bytes.Clone(key))
		}
		limit--
		return limit > 0
	})
	if err == nil {
		err = view.DeleteExpired(ctx, expired)
	}
	if err != nil {
		return 0, err
	}
	return r.countCommitted(ctx, space)
}
