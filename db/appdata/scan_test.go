package appdata

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"unsafe"

	"pgregory.net/rapid"
)

// awkward makes a storage use the freedoms of its contract. It yields at most perCall items, and
// reuses the memory of their keys and values.
func awkward(s Storage, perCall int) Storage {
	buffer := make([]byte, 1024)
	return Storage{ReadFunc: func(ctx context.Context, partitionID, after string, limit int, yield func(Item) bool) error {
		left := min(limit, perCall)
		return s.ReadFunc(ctx, partitionID, after, limit, func(item Item) bool {
			defer clear(buffer)
			item.Value = buffer[:copy(buffer, item.Key)]
			item.Key = unsafe.String(&buffer[0], len(item.Key))
			left--
			return yield(item) && left > 0
		})
	}}
}

func keysFrom(alphabet []string, minParts int) *rapid.Generator[string] {
	return rapid.Map(rapid.SliceOfN(rapid.SampledFrom(alphabet), minParts, 3), func(parts []string) string { return strings.Join(parts, "") })
}

func TestThePagesOfAScanHaveExactlyTheKeysOfItsSpan(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		alphabet := []string{"\x01", "a", "b", "\x7f", "\ud7ff", "\ue000", "\U0010ffff"}
		onlyText := rapid.Bool().Draw(t, "only text")
		if !onlyText {
			alphabet = append(alphabet, "\x00", "\xfe", "\xff", strings.Repeat("\xff", 9))
		}
		stored := slices.Sorted(slices.Values(rapid.SliceOfNDistinct(keysFrom(alphabet, 1), 0, 100, rapid.ID).Draw(t, "keys")))
		storage := awkward(sortedKeys(stored, onlyText, new(int)), rapid.IntRange(1, 30).Draw(t, "items per call"))
		bound := rapid.OneOf(rapid.Just(""), keysFrom(alphabet, 1))
		prefix, start, end := bound.Draw(t, "prefix"), bound.Draw(t, "start"), bound.Draw(t, "end")
		limits := ScanLimits{MaxItems: rapid.IntRange(1, 40).Draw(t, "items"), MaxBytes: rapid.IntRange(1, 2000).Draw(t, "bytes"), TakeStart: true}

		var got []string
		span := WithPrefix(prefix).Intersect(Span{Start: start, End: end})
		for !span.IsEmpty() {
			page, err := storage.Scan(t.Context(), "", span, limits)
			if err != nil || page.Next != "" && page.Next <= span.Start {
				t.Fatalf("the page of %q is %+v, %v", span, page, err)
			}
			size := 0
			for _, item := range page.Items {
				got = append(got, item.Key)
				size += item.Footprint()
				if string(item.Value) != item.Key || size > limits.MaxBytes && item.Key != span.Start {
					t.Fatalf("the page of %q has %+v after %d bytes", span, item, size)
				}
			}
			if page.Next == "" {
				break
			}
			span.Start = page.Next
		}
		want := slices.DeleteFunc(slices.Clone(stored), func(key string) bool {
			return !strings.HasPrefix(key, prefix) || key < start || end != "" && key >= end
		})
		if !slices.Equal(got, want) {
			t.Fatalf("got %q, want %q", got, want)
		}
	})
}

func TestAScanReadsFewItemsOutsideItsSpan(t *testing.T) {
	var keys []string
	for _, prefix := range []string{"user1", "user1\xf9", "user3"} {
		for i := range 1000 {
			keys = append(keys, fmt.Sprintf("%s%03d", prefix, i))
		}
	}
	keys = append(keys, "user2", "user2/a")
	slices.Sort(keys)
	yielded := 0
	storage := awkward(sortedKeys(keys, false, &yielded), MaxItems)
	page, err := storage.Scan(t.Context(), "", WithPrefix("user2"), ScanLimits{MaxItems: MaxItems, MaxBytes: BatchBytes})
	if err != nil || len(page.Items) != 2 || page.Next != "" || yielded > firstItems+3 {
		t.Errorf("got %+v, %v, with %d items read", page, err, yielded)
	}
}
