package appdata

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// sortedKeys is a storage whose values equal their keys. It counts the items that it yields.
func sortedKeys(keys []string, onlyText bool, yielded *int) Storage {
	return Storage{ReadFunc: func(_ context.Context, _, after string, _ int, yield func(Item) bool) error {
		if onlyText && !isText(after) {
			return fmt.Errorf("the cursor %q is no text", after)
		}
		first, _ := slices.BinarySearch(keys, after+"\x00")
		for _, key := range keys[first:] {
			*yielded++
			if !yield(Item{Key: key, Value: []byte(key), Version: Version{Counter: 1}}) {
				break
			}
		}
		return nil
	}}
}

func TestGetFindsExactlyTheStoredKeys(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		alphabet := []string{"\x01", "a", "b", "\x7f", "\u0080", "\ud7ff", "\ue000", "\U0010ffff"}
		onlyText := rapid.Bool().Draw(t, "only text")
		if !onlyText {
			alphabet = append(alphabet, "\x00", "\xfe", "\xff", strings.Repeat("\xff", 9))
		}
		key := rapid.Map(rapid.SliceOfN(rapid.SampledFrom(alphabet), 1, 3), func(parts []string) string { return strings.Join(parts, "") })
		keys := rapid.SliceOfNDistinct(key, 20, 60, rapid.ID).Draw(t, "keys")
		stored := slices.Sorted(slices.Values(keys[10:]))
		for _, key := range keys {
			item, err := sortedKeys(stored, onlyText, new(int)).Get(t.Context(), "", key)
			if err != nil || slices.Contains(stored, key) != (string(item.Value) == key) || item.Exists() == item.Deleted {
				t.Fatalf("Get(%q) = %+v, %v", key, item, err)
			}
		}
	})
}

func TestGetDoesNotScanTheKeysBeforeItsOwn(t *testing.T) {
	for _, prefix := range []string{"user1", "user1\xf9"} {
		var keys []string
		for i := range 1000 {
			keys = append(keys, fmt.Sprintf("%s%03d", prefix, i))
		}
		yielded := 0
		item, err := sortedKeys(append(keys, "user2"), false, &yielded).Get(t.Context(), "", "user2")
		if err != nil || !item.Exists() || yielded > 2 {
			t.Errorf("after the prefix %q: %+v, %v, with %d items read", prefix, item, err, yielded)
		}
	}
}
