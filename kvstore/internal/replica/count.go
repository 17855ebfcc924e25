package replica

import (
	"bytes"
	"context"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
)

// maxExactCount is the number of keys up to which [Replica.Count] first deletes the expired values,
// and so is exact. With more keys that would take too long, and expired values count until the
// background deletion has reached them.
const maxExactCount = 4096

// Count returns the number of keys in a key space, such as that of one database: see
// [command.SpaceOf]. It includes every write that was acknowledged before the call. It fails if the
// storage cannot give the number, for example on a full disk.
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

// countUnexpired deletes the expired values of a key space, and counts the rest. stored is the
// number of keys before that.
func (r *Replica) countUnexpired(ctx context.Context, view View, space byte, stored int64) (int64, error) {
	var expired [][]byte
	// The search must end even if clients keep adding keys, so it reads a limited number. The limit
	// is twice the earlier count, so that it still reaches all old keys if some new ones were
	// stored among them.
	limit := 2 * stored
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
