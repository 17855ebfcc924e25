package scan

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
)

// A page is filled from further partitions only while it has at most fillBytes, and for at most fillTime.
// Beyond that, another request costs the client little in comparison.
const (
	fillBytes = kvwire.MaxScanBytes / 4
	fillTime  = 100 * time.Millisecond
)

// fill extends a page that has ended its partition with the keys of the next ones. It stops at a partition
// that fails, so the client gets that error with the next page.
func (sc *Scanner) fill(ctx context.Context, query Query, page api.ScanAnswer) api.ScanAnswer {
	ctx, cancel := context.WithTimeout(ctx, fillTime)
	defer cancel()
	limit := query.Limit
	size := sizeOf(page.Items)
	for len(page.Items) < limit && size <= fillBytes && ctx.Err() == nil {
		c, err := decodeCursor(page.Cursor)
		if err != nil || c.scan != 0 || c.pieces {
			break
		}
		query.Limit = limit - len(page.Items)
		next, err := sc.firstPage(ctx, query, c)
		if err != nil {
			break
		}
		if size+sizeOf(next.Items) > kvwire.MaxScanBytes {
			page.Cursor = rewind(next, page.Cursor)
			break
		}
		size += sizeOf(next.Items)
		page.Cursor = next.Cursor
		if len(next.Items) > 0 {
			for _, item := range next.Items {
				page.Items = appendItem(page.Items, item, limit)
			}
			page.Partition = -1
			page.Snapshot = ""
		}
	}
	return page
}

// rewind returns the cursor that reads the first page of a partition again. It names the page's snapshot if
// a node has kept that, so that no snapshot is left behind. Otherwise it is start.
func rewind(first api.ScanAnswer, start string) string {
	c, err := decodeCursor(first.Cursor)
	if err != nil || c.scan == 0 {
		return start
	}
	c.moveTo(command.StoredKey(first.Items[0].Database, first.Items[0].Key))
	return c.encode()
}

func sizeOf(items []api.ScanItem) (size int) {
	for i := range items {
		size += len(items[i].Key) + len(items[i].Value)
	}
	return size
}
