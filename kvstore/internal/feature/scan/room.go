package scan

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// fewItems is how many items the first allocation of a page holds.
const fewItems = 12

// appendItem is like append for a page with a limit. Most pages have either few items or as many as they
// may, and growing step by step would take a quarter of their time.
func appendItem(items []api.ScanItem, item api.ScanItem, limit int) []api.ScanItem {
	if len(items) == cap(items) {
		items = slices.Grow(items, min(limit-len(items), max(fewItems, 16*len(items))))
	}
	return append(items, item)
}

// room is what still fits into a page or a run.
//
// Invariant: items >= 0 and bytes >= 0.
type room struct {
	items, bytes int
	// empty is set if the next item fits whatever its size.
	empty bool
}

// take reports whether an item of some size fits, and subtracts it if so.
func (r *room) take(size int) bool {
	if r.items == 0 || size > r.bytes && !r.empty {
		return false
	}
	r.items--
	r.bytes = max(0, r.bytes-size)
	r.empty = false
	return true
}

// share returns the room for the first run of a node that has some of all partitions. The
// margin usually saves a second request.
func (r room) share(some, all int) room {
	part := func(n int) int { return min(n, n*some/all*5/4+8) }
	return room{items: part(r.items), bytes: part(r.bytes), empty: r.empty && some == all}
}
