package db

import (
	"github.com/skshohagmiah/clusterkit/db/appdata"
)

// The first pages of a scan have about firstScanItems together, because many callers stop early. Each
// has between minFirstItems and maxFirstItems. Later pages grow by pageGrowth.
const (
	firstScanItems = 1024
	minFirstItems  = 16
	maxFirstItems  = 64
	pageGrowth     = 4
)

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

func newCursors(partitions int, span appdata.Span) cursorHeap {
	cursors := make(cursorHeap, partitions)
	for i := range cursors {
		cursors[i] = &cursor{
			partition: i,
			share:     min(scanBytes/partitions, appdata.BatchBytes),
			rest:      span,
			pageItems: min(max(firstScanItems/partitions, minFirstItems), maxFirstItems),
		}
	}
	return cursors
}

// head returns a lower bound for the keys that the cursor has yet to return.
func (c *cursor) head() string {
	if len(c.items) > 0 {
		return c.items[0].Key
	}
	return c.rest.Start
}

func (c *cursor) isExhausted() bool { return c.atEnd && len(c.items) == 0 }

// runsLow reports whether it is worth fetching a page before the merge needs it.
func (c *cursor) runsLow() bool {
	hasRoom := c.bytes <= c.share/2 && c.bytes+c.nextBytes <= c.share
	return !c.atEnd && hasRoom && len(c.items) <= c.pageItems/(2*pageGrowth)
}

// nextRequest returns the request for the next page. Only the first cursor of the merge may exceed its
// share, and only with the item that the caller gets next. So a scan holds one large value at a time.
func (c *cursor) nextRequest(isFirst bool) pageRequest {
	limits := appdata.ScanLimits{MaxItems: c.pageItems, MaxBytes: c.share - c.bytes, TakeStart: isFirst}
	if c.nextBytes > 0 { // a query with a higher LIMIT would fetch large values in vain
		limits.MaxItems = min(limits.MaxItems, max(1, limits.MaxBytes/c.nextBytes))
	}
	return pageRequest{Partition: c.partition, Span: c.rest, Limits: limits}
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
