package copier

import (
	"cmp"
	"context"
	"slices"

	"github.com/skshohagmiah/clusterkit/db/appdata"
)

// checkStorage checks that the application returns the items that it has just stored. That finds a
// Store that forgets to commit, or drops a field, before a copy counts as complete. Such a mistake
// affects every batch, so a process checks only until it has seen a value and a deletion.
func (c *Copier) checkStorage(ctx context.Context, partitionID, after string, stored []appdata.Item) error {
	hasValue := slices.ContainsFunc(stored, func(i appdata.Item) bool { return !i.Deleted })
	hasDeletion := slices.ContainsFunc(stored, func(i appdata.Item) bool { return i.Deleted })
	isNews := hasValue && !c.valueWasReadBack.Load() || hasDeletion && !c.deletionWasReadBack.Load()
	if !isNews {
		return nil
	}
	if err := c.readBack(ctx, partitionID, after, stored); err != nil {
		return err
	}
	if hasValue {
		c.valueWasReadBack.Store(true)
	}
	if hasDeletion {
		c.deletionWasReadBack.Store(true)
	}
	return nil
}

// readBack returns an error unless the storage has the items. after is the cursor before their batch.
func (c *Copier) readBack(ctx context.Context, partitionID, after string, stored []appdata.Item) error {
	unseen := make(map[string]appdata.Item, len(stored))
	for _, item := range stored {
		unseen[item.Key] = item
	}
	var mismatch error
	last := appdata.Extent{Last: after}
	for last.Last < stored[len(stored)-1].Key {
		var err error
		last, err = c.storage.Read(ctx, partitionID, last.Next(appdata.BatchBytes), func(held appdata.Item) {
			if want, wanted := unseen[held.Key]; wanted && mismatch == nil {
				delete(unseen, held.Key)
				mismatch = appdata.CheckStored(want, held)
			}
		})
		if err != nil || mismatch != nil {
			return cmp.Or(err, mismatch)
		}
		if last.Items == 0 {
			break
		}
	}
	for _, item := range stored {
		_, isAbsent := unseen[item.Key]
		mayBeAbsent := item.Deleted && c.node.Tombstones == DropsTombstones
		if isAbsent && !mayBeAbsent {
			return appdata.CheckStored(item, appdata.Absent(item.Key))
		}
	}
	return nil
}
