package memory

import (
	"strings"
	"testing"
)

func TestCachesGetHalfOfWhatTheWorkLeaves(t *testing.T) {
	for budget, caches := range map[Budget]int{128: 16, 256: 32, 512: 160, 1024: 416} {
		b := budget << 20
		if got := b.ReadCache() + b.WriteCache(); got != caches<<20 || b.Heap()+int64(got) != int64(b) {
			t.Errorf("%d MiB give %d MiB to the caches and %d to the heap, want %d to the caches", budget, got>>20, b.Heap()>>20, caches)
		}
	}
}

func TestCheckNamesTheFix(t *testing.T) {
	for _, c := range []struct {
		budget Budget
		limit  int64
		want   string
	}{
		{MinBudget, MinBudget, ""},
		{1 << 40, 0, ""},
		{512, 0, "use 128MiB or more"},
		{-1, 0, "use 128MiB or more"},
		{2 << 30, 1 << 30, "2048 MiB are more than the 1024 MiB"},
	} {
		err := c.budget.Check(c.limit)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("a budget of %d with the limit %d: %v, want %q", c.budget, c.limit, err, c.want)
		}
	}
}
