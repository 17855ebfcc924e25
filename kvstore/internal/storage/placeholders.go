package storage

import (
	"fmt"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
)

// This file has what a [Loader] does about values that its source has lost: see [layout.Placeholder].

var errPlaceholders = fmt.Errorf("%w: the source of this replica has lost values", ErrCorrupt)

// fillPlaceholder returns the item with its value, if the data that the load will replace have it.
// They may have the last intact copy.
func (l *Loader) fillPlaceholder(item *Item) (*Item, error) {
	partition := l.generation.Partition
	id := ItemID{Key: item.Key, LSN: item.LSN, Hash: l.hasher.HashItem(partition, *item)}
	found, err := l.store.IntactItems(partition, []ItemID{id})
	if len(found) > 0 {
		return &found[0], nil
	}
	l.hasPlaceholders = true
	return item, err
}

// findPlaceholders looks for placeholders among the items of an interrupted load.
func (l *Loader) findPlaceholders() {
	l.store.republish() // the shared view may be older than the items
	snapshot, err := l.store.ReadSnapshot(l.generation.Partition)
	if err != nil {
		return // the store has failed, or is closing
	}
	defer snapshot.Close()
	snapshot.generation = l.generation
	err = snapshot.eachStored(nil, func(key []byte, stored layout.Stored) bool {
		l.hasPlaceholders = l.generation.MayBePlaceholder(key, stored)
		return !l.hasPlaceholders
	})
	if err != nil {
		l.hasPlaceholders = true // the repair then checks all items
	}
}
