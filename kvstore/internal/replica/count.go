package replica

import (
	"cmp"
	"context"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
)

// maxExactCount is the number of keys up to which [View.Count] first deletes the expired values,
// and so is exact. With more keys that would take too long, and expired values count until the
// background deletion has reached them.
const maxExactCount = 4096

// Usage is [Replica.Usage] with every write that was acknowledged before the view began. The view must
// have the empty prefix.
func (v View) Usage(ctx context.Context) (storage.Usages, error) {
	if v.hasDirtyKeys() {
		return nil, errNotClean
	}
	usage, err := v.replica.Usage(ctx)
	if err != nil {
		return nil, err
	}
	return usage, v.Confirm(ctx)
}

// Count returns the number of keys in a key space, such as that of one database: see [command.SpaceOf]
// and [View.Usage].
func (v View) Count(ctx context.Context, space byte) (int64, error) {
	mayHaveExpired := v.replica.expiries.Overdue(v.horizon)
	usage, err := v.Usage(ctx)
	keys := usage.Of(space)
	if err != nil || !mayHaveExpired || keys.Expiring == 0 || keys.Keys > maxExactCount {
		return keys.Keys, err
	}
	if err := v.deleteAllExpired(ctx, space); err != nil {
		return 0, err
	}
	usage, err = v.Usage(ctx)
	return usage.Of(space).Keys, err
}

// deleteAllExpired deletes the expired values of a key space that has few keys.
func (v View) deleteAllExpired(ctx context.Context, space byte) error {
	if v.clean != nil {
		return errNotClean
	}
	keys, err := v.Range(ctx, []byte{space}, []byte{space + 1}, false)
	if err != nil {
		return err
	}
	defer keys.Close()
	var expired [][]byte
	for keys.Entry().Key != nil && ctx.Err() == nil {
		if entry := keys.Entry(); !entry.Deleted && v.Expired(entry.Value) {
			expired = append(expired, entry.Key)
		}
		if err := keys.Next(); err != nil {
			return err
		}
	}
	return cmp.Or(ctx.Err(), v.DeleteExpired(ctx, expired))
}
