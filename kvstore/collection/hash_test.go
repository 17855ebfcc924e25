package collection

import (
	"cmp"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestFieldsAreSortedBySerialsWithAnyGaps(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var fields []Field
		for _, serial := range rapid.SliceOfDistinct(rapid.Uint64Max(1<<44), rapid.ID).Draw(t, "serials") {
			fields = append(fields, Field{Serial: serial})
		}
		want := slices.SortedFunc(slices.Values(fields), func(a, b Field) int { return cmp.Compare(a.Serial, b.Serial) })
		SortFields(fields)
		if !slices.EqualFunc(fields, want, func(a, b Field) bool { return a.Serial == b.Serial }) {
			t.Fatalf("got %v, want %v", fields, want)
		}
	})
}
