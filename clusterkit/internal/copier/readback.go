package copier

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
)

// checkStorage checks that the application returns the items that it has just stored. That finds a
// Store that forgets to commit, or drops a field, before a copy counts as complete. Such a mistake
// affects every batch, so a process checks only until it has seen a value and a deletion.
func (c *Copier) checkStorage(ctx context.Context, partitionID, after string, stored []Item) error {
	hasValue := slices.ContainsFunc(stored, func(i Item) bool { return !i.Deleted })
	hasDeletion := slices.ContainsFunc(stored, func(i Item) bool { return i.Deleted })
	isNews := hasValue && !c.valueWasReadBack.Load() || hasDeletion && !c.deletionWasReadBack.Load()
	if !isNews {
		return nil
	}
	if err := c.storage.readBack(ctx, partitionID, after, stored); err != nil {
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
func (s Storage) readBack(ctx context.Context, partitionID, after string, stored []Item) error {
	missing := make(map[string]Item, len(stored))
	for _, item := range stored {
		missing[item.Key] = item
	}
	const pageBytes = 1 << 20
	last := extent{last: after}
	for last.last < stored[len(stored)-1].Key {
		var err error
		last, err = s.read(ctx, partitionID, last.next(pageBytes), func(held Item) {
			if want, wanted := missing[held.Key]; wanted && covers(held, want) {
				delete(missing, held.Key)
			}
		})
		if err != nil {
			return err
		}
		if last.items == 0 {
			break
		}
	}
	for _, item := range stored {
		if _, lost := missing[item.Key]; lost {
			return fmt.Errorf("Storage.Store has succeeded for the key %.100q, but Storage.Read does not return that item: "+
				"check that Store commits, and that both keep Value, Version and Deleted", item.Key)
		}
	}
	return nil
}

// covers reports whether held is the wanted item, or one of a later write.
func covers(held, want Item) bool {
	if order := cmp.Or(cmp.Compare(held.Epoch, want.Epoch), cmp.Compare(held.Counter, want.Counter)); order != 0 {
		return order > 0
	}
	return held.Deleted == want.Deleted && (held.Deleted || bytes.Equal(held.Value, want.Value))
}
