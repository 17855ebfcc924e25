package db

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/latecommit"
)

// maxSuspects limits the keys that one page has repaired, because writes wait for that repair.
const maxSuspects = 16

// suspectItem is an item that may be a late commit, which only this replica has. It is [appdata.Absent] if
// that commit may have deleted the key without leaving a tombstone.
type suspectItem struct {
	item  appdata.Item
	doubt latecommit.Doubt
}

// findSuspects returns the suspects of a span in the order of their keys. items are all items of the span.
func findSuspects(items []appdata.Item, span appdata.Span, doubts map[string]latecommit.Doubt) (suspects []suspectItem) {
	for _, key := range slices.Sorted(maps.Keys(doubts)) {
		held := appdata.Absent(key)
		if i, found := searchItems(items, key); found {
			held = items[i]
		}
		if span.Contains(key) && doubts[key].MayHaveCaused(held) {
			suspects = append(suspects, suspectItem{item: held, doubt: doubts[key]})
		}
	}
	return suspects
}

func searchItems(items []appdata.Item, key string) (index int, found bool) {
	return slices.BinarySearchFunc(items, key, func(item appdata.Item, key string) int { return strings.Compare(item.Key, key) })
}

// readPageAfterRepair is [term.readLateCommit] for a page. It has the suspects repaired, and reads the
// page again. The new page ends before any key that the repair has left out.
func (t *term) readPageAfterRepair(ctx context.Context, req pageRequest, first appdata.ScanPage, suspects []suspectItem) (appdata.ScanPage, error) {
	next := first.Next
	if len(suspects) > maxSuspects {
		next = suspects[maxSuspects].item.Key
		suspects = suspects[:maxSuspects]
	}
	before := map[string]appdata.Item{}
	for _, s := range suspects {
		before[s.item.Key] = s.item
	}
	if err := t.repairLateCommits(ctx, slices.Sorted(maps.Keys(before))); err != nil {
		return appdata.ScanPage{}, err
	}

	req.Span = req.Span.Intersect(appdata.Span{End: next})
	page, remaining, err := t.readCleanPage(ctx, req)
	if err != nil {
		return appdata.ScanPage{}, err
	}
	for _, s := range remaining {
		if err := checkRepaired(before[s.item.Key], s.item, s.doubt); err != nil {
			return appdata.ScanPage{}, err
		}
	}
	if page.Next == "" { // it has reached the end of the shortened span, but the scan continues there
		page.Next = next
	}
	return page, nil
}
