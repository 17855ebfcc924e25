package admin

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestEachPrefixHasTheSumOfItsKeys(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		u := spaceUsage{
			root:       rapid.SampledFrom([]string{"", "a", "a:"}).Draw(t, "root"),
			separators: rapid.SampledFrom([][]string{{":"}, {":", "/"}, {"::", "/"}, {"a:/", ":"}}).Draw(t, "separators"),
			depth:      rapid.IntRange(1, 3).Draw(t, "depth"),
			limit:      rapid.SampledFrom([]int{1, 3, 1000}).Draw(t, "limit"),
		}
		piece := rapid.SampledFrom([]string{"a", "b", ":", "/", "é", "è", "\xc3"})
		keys := rapid.SliceOf(rapid.Custom(func(t *rapid.T) measuredKey {
			name := u.root + strings.Join(rapid.SliceOfN(piece, 1, 5).Draw(t, "name"), "")
			return measuredKey{name: name, database: rapid.IntRange(0, 1).Draw(t, "db"), bytes: rapid.Int64Range(1, 9).Draw(t, "bytes")}
		})).Draw(t, "keys")
		slices.SortFunc(keys, func(a, b measuredKey) int {
			return cmp.Or(cmp.Compare(a.database, b.database), cmp.Compare(a.name, b.name))
		})
		for _, key := range keys {
			u.add(key)
		}
		u.finish()

		var other amount
		sums := make([]amount, len(u.Prefixes))
		for _, key := range keys {
			isFlat := !slices.ContainsFunc(u.separators, func(s string) bool { return strings.Contains(key.name[len(u.root):], s) })
			listed := false
			for i, row := range u.Prefixes {
				if row.Database == key.database && strings.HasPrefix(key.name, row.name) && row.NoSeparator == isFlat {
					sums[i].count(key)
					listed = true
				}
			}
			if !listed {
				other.count(key)
			}
		}
		for i, row := range u.Prefixes {
			if row.amount != sums[i] {
				t.Errorf("%q has %v, want %v", row.name, row.amount, sums[i])
			}
		}
		if u.Other != other || u.limit == 1000 && other.Keys > 0 {
			t.Errorf("the other keys are %v, want %v", u.Other, other)
		}
	})
}

func TestALargePrefixIsFoundAmongManyTinyOnes(t *testing.T) {
	for _, large := range []string{"a:", "m5x/", "z:", "blob"} {
		var keys []measuredKey
		for i := range 50_000 {
			keys = append(keys, measuredKey{name: fmt.Sprintf("m%d:x", i), bytes: 40}, measuredKey{name: fmt.Sprint("n", i), bytes: 40})
		}
		for i := range 15_000 {
			keys = append(keys, measuredKey{name: fmt.Sprint(large, i), bytes: 1000})
		}
		slices.SortFunc(keys, func(a, b measuredKey) int { return cmp.Compare(a.name, b.name) })
		u := spaceUsage{separators: []string{":", "/"}, depth: 1, limit: 5}
		for _, key := range keys {
			if u.add(key); len(u.Prefixes)+len(u.open) > u.limit+u.depth {
				t.Fatalf("%d rows are in memory", len(u.Prefixes)+len(u.open))
			}
		}
		u.finish()
		if first := u.Prefixes[0]; first.name != large || first.amount != (amount{15_000, 15e6}) || u.Total.Bytes != 19e6 {
			t.Errorf("the first row is %+v of %v, want %s", first, u.Total, large)
		}
	}
}
