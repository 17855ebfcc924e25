package db

import (
	"cmp"
	"container/heap"
	"context"
	"math"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/db/appdata"
)

const (
	// scanBytes limits the items that one scan buffers for all partitions together.
	scanBytes = 16 << 20
	// concurrentPages limits the requests of one scan that are in flight.
	concurrentPages = 64
)

// merge is one run of a scan on the caller's node. It merges the partitions in the order of their keys.
// It fetches only while the caller waits for an item, so nothing runs during or after the caller's loop.
type merge struct {
	db *DB
	// cursors has the partitions that may have further items.
	cursors cursorHeap
	// returnedBytes is the sum of the footprints of the items that the caller has got.
	returnedBytes int
}

// Scan is clusterkit.DB.Scan. It calls yield for each item, until that returns false.
func (db *DB) Scan(ctx context.Context, keys Range, yield func(appdata.Item) bool) error {
	if err := keys.check(); err != nil {
		return err
	}
	clusterMap, err := db.awaitMap(ctx)
	if err != nil {
		return err
	}
	partitions, err := keys.partitions(clusterMap)
	if err != nil {
		return err
	}
	span := keys.span()
	if span.IsEmpty() {
		return nil
	}
	m := merge{db: db, cursors: newCursors(partitions, span, keys.Limit)}
	for remaining := cmp.Or(keys.Limit, math.MaxInt); remaining > 0 && len(m.cursors) > 0; {
		if err := ctx.Err(); err != nil {
			return unavailableError{err}
		}
		if len(m.cursors[0].items) == 0 {
			if err := m.refill(ctx); err != nil {
				return err
			}
			continue
		}
		if !yield(m.pop()) {
			return nil
		}
		remaining--
	}
	return nil
}

// pop removes the item with the lowest key. The first cursor must have an item.
func (m *merge) pop() appdata.Item {
	first := m.cursors[0]
	item := first.pop()
	m.returnedBytes += item.Footprint()
	if first.isExhausted() {
		heap.Pop(&m.cursors)
	} else {
		heap.Fix(&m.cursors, 0)
	}
	return item
}

// refill fetches a page for the first cursor, which the merge is waiting for. The hash spreads the keys
// evenly, so other cursors run low at about the same time. They share the round trip.
func (m *merge) refill(ctx context.Context) error {
	fetches, ctx := errgroup.WithContext(ctx)
	fetches.SetLimit(concurrentPages)
	// The caller may stop at any item, so the scan reads ahead in proportion to what it has returned.
	readAhead := max(firstScanBytes, pageGrowth*m.returnedBytes) / len(m.cursors)
	for i, c := range m.cursors {
		isFirst := i == 0
		if isFirst || c.runsLow(readAhead) {
			fetches.Go(func() error { return m.fetch(ctx, c, c.nextRequest(isFirst, readAhead)) })
		}
	}
	if err := fetches.Wait(); err != nil {
		return err
	}
	m.cursors = slices.DeleteFunc(m.cursors, (*cursor).isExhausted)
	heap.Init(&m.cursors)
	return nil
}

func (m *merge) fetch(ctx context.Context, c *cursor, req pageRequest) error {
	page, err := m.db.requestPage(ctx, req)
	if err != nil {
		return err
	}
	c.add(req, page)
	return nil
}
