package latecommit

import (
	"context"

	"github.com/skshohagmiah/clusterkit/db/appdata"
)

// read is Storage.Read. It fails if a late Delete may have removed items.
func (g *Guard) read(ctx context.Context, partitionID, after string, limit int, yield func(appdata.Item) bool) error {
	if err := g.readVisible(ctx, partitionID, after, limit, yield); err != nil {
		return err
	}
	return g.CheckDelete(ctx, partitionID)
}

// readVisible leaves out the hidden items. It calls the storage again if it has skipped one,
// because a call that yields nothing would mean the end of the partition.
func (g *Guard) readVisible(ctx context.Context, partitionID, after string, limit int, yield func(appdata.Item) bool) error {
	for {
		g.mu.RLock()
		hasDoubts := len(g.doubts[partitionID]) > 0
		began := g.floorChanges
		g.mu.RUnlock()
		if !hasDoubts {
			return g.storage.ReadFunc(ctx, partitionID, after, limit, yield)
		}

		var skipped, stale, full bool
		err := g.storage.ReadFunc(ctx, partitionID, after, limit, func(item appdata.Item) bool {
			doubt, _ := g.Lookup(partitionID, item.Key)
			switch {
			case stale || full:
			case !doubt.hides(item) || item.Key <= after: // the caller rejects a wrong order
				full = !yield(item)
				after = item.Key
			case doubt.floorChange > began:
				// The storage may be reading from a snapshot in which this item was still current.
				stale = true
			default:
				skipped = true
				after = item.Key
			}
			return !stale && !full
		})
		if err != nil || full || !skipped && !stale {
			return err
		}
	}
}

// OpenIn returns the keys of a span whose failed writes no successful write has superseded.
func (g *Guard) OpenIn(partitionID string, span appdata.Span) map[string]Doubt {
	g.mu.RLock()
	defer g.mu.RUnlock()
	open := map[string]Doubt{}
	for key, doubt := range g.doubts[partitionID] {
		if doubt.isOpen() && span.Contains(key) {
			open[key] = doubt
		}
	}
	return open
}
