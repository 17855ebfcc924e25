package collection

import (
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
)

// pagesByID has the pages of one flush.
type pagesByID map[PageID][]byte

func (p pagesByID) Page(id PageID, _ *Hint) ([]byte, error) { return p[id], nil }

func TestOneLargeElementDoesNotDistortTheEstimate(t *testing.T) {
	list := List{New(valuetype.List)}
	for i, size := range []int{1, MaxElementBytes, 1} {
		list.Insert(i, make([]byte, size))
	}
	changes := list.Flush(func() uint64 { return 1 })
	pages := pagesByID{}
	var want int64
	for _, page := range changes.Pages {
		pages[page.ID] = page.Data
		want += int64(len(page.Data))
	}

	stored, err := Open(valuetype.List, changes.Head, pages)
	if err != nil {
		t.Fatal(err)
	}
	if got := stored.EstimatePageBytes(3, 0); got != want || want < MaxElementBytes {
		t.Errorf("the estimate of %d bytes is %d", want, got)
	}
}
