package db

import (
	"math"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/follower"
)

// The first pages of a scan have about firstScanItems and up to firstScanBytes together, because many
// callers stop early. Each has between minFirstItems and maxFirstItems. Later pages grow by pageGrowth.
const (
	firstScanItems = 176
	firstScanBytes = 1 << 20
	minFirstItems  = 4
	maxFirstItems  = 32
	pageGrowth     = 5
)

// smallPageBytes is the size of a page that fits on the shared connection, with room for its next key.
const smallPageBytes = follower.SharedBytes - 4<<10

// cursor is the position of a scan in one partition. The position is only a key, so any later primary
// can continue from it.
type cursor struct {
	partition int
	// share is this cursor's part of [scanBytes].
	share int

	// items are fetched, and not yet returned. bytes is the sum of their footprints.
	items []appdata.Item
	bytes int

	// rest has the keys that are not fetched yet, unless atEnd is set.
	rest  appdata.Span
	atEnd bool
	// nextBytes is the footprint of the first item of rest, or 0 if that is unknown.
	nextBytes int
	// pageItems limits the items of the next page.
	pageItems int
}

func newCursors(partitions []topology.Partition, span appdata.Span, limit int) cursorHeap {
	cursors := make(cursorHeap, len(partitions))
	for i := range cursors {
		cursors[i] = &cursor{
			partition: partitions[i].Index,
			share:     min(scanBytes/len(partitions), appdata.BatchBytes),
			rest:      span,
			pageItems: firstPageItems(len(partitions), limit),
		}
	}
	return cursors
}

// firstPageItems returns the size of each partition's first page. limit is [Range.Limit].
func firstPageItems(partitions, limit int) int {
	if limit == 0 {
		return min(max(firstScanItems/partitions, minFirstItems), maxFirstItems)
	}
	// The hash rarely gives a partition more than its mean share and three standard deviations.
	mean := float64(limit) / float64(partitions)
	return min(int(min(math.Ceil(mean+3*math.Sqrt(mean)), appdata.MaxItems)), limit)
}

// head returns a lower bound for the keys that the cursor has yet to return.
func (c *cursor) head() string {
	if len(c.items) > 0 {
		return c.items[0].Key
	}
	return c.rest.Start
}

func (c *cursor) isExhausted() bool { return c.atEnd && len(c.items) == 0 }

// runsLow reports whether it is worth fetching a page before the merge needs it. readAhead limits
// the bytes that the cursor holds for that reason.
func (c *cursor) runsLow(readAhead int) bool {
	hasRoom := c.bytes <= c.share/2 && c.bytes+c.nextBytes <= min(c.share, readAhead)
	return !c.atEnd && hasRoom && len(c.items) <= c.pageItems/pageGrowth
}

// nextRequest returns the request for the next page. Only the first cursor of the merge may exceed its
// share, and only with the item that the caller gets next. So a scan holds one large value at a time.
func (c *cursor) nextRequest(isFirst bool, readAhead int) pageRequest {
	limits := appdata.ScanLimits{MaxItems: c.pageItems, TakeStart: isFirst}
	if c.nextBytes == 0 { // the values may be large
		limits.MaxBytes = min(readAhead, smallPageBytes, c.share-c.bytes)
	} else {
		limits.MaxBytes = min(max(readAhead, smallPageBytes), c.share-c.bytes)
		// A query with a higher LIMIT would fetch large values in vain.
		limits.MaxItems = min(limits.MaxItems, max(1, limits.MaxBytes/c.nextBytes))
	}
	return pageRequest{Partition: c.partition, Span: c.rest, Limits: limits, expectedBytes: max(limits.MaxBytes, c.nextBytes)}
}

func (c *cursor) add(req pageRequest, page appdata.ScanPage) {
	c.items = append(c.items, page.Items...)
	for _, item := range page.Items {
		c.bytes += item.Footprint()
	}
	c.rest.Start = page.Next
	c.atEnd = page.Next == ""
	c.nextBytes = page.NextBytes
	c.pageItems = min(pageGrowth*req.Limits.MaxItems, appdata.MaxItems)
}

func (c *cursor) pop() appdata.Item {
	item := c.items[0]
	c.items[0] = appdata.Item{} // the array must not keep the value alive
	c.items = c.items[1:]
	c.bytes -= item.Footprint()
	return item
}

// cursorHeap is a [container/heap.Interface] whose first cursor has the lowest head.
type cursorHeap []*cursor

func (h cursorHeap) Len() int           { return len(h) }
func (h cursorHeap) Less(i, j int) bool { return h[i].head() < h[j].head() }
func (h cursorHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *cursorHeap) Push(c any)        { *h = append(*h, c.(*cursor)) }

func (h *cursorHeap) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
