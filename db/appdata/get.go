package appdata

import (
	"bytes"
	"context"
	"strings"
	"unicode/utf8"
)

// Get returns the item of a key, or [Absent]. The caller owns the value.
//
// Storage.Read only yields the keys above a cursor, and most keys have no direct predecessor:
// "a", "az", "azz" and so on are all below "b". So Get starts at a cursor very close to the key,
// and skips any item in between. That normally takes one call for one item.
func (s Storage) Get(ctx context.Context, partitionID, key string) (Item, error) {
	result := Absent(key)
	page := Page{After: cursorBelow(key), MaxItems: 1, MaxBytes: BatchBytes}
	for {
		found, err := s.Read(ctx, partitionID, page, func(item Item) {
			if item.Key == key {
				result = item
				result.Value = bytes.Clone(item.Value)
			}
		})
		if err != nil || found.Items == 0 || found.Last >= key {
			return result, err
		}
		page.After = found.Last
		page.MaxItems = min(2*page.MaxItems, MaxItems)
		if !isText(found.Last) { // so this storage accepts any bytes
			page.After = max(page.After, bytesBelow(key))
		}
	}
}

// cursorBelow returns a string just below a key. If the key is text, so is
// the result, because a text column of a database rejects other strings.
func cursorBelow(key string) string {
	if key == "" {
		return ""
	}
	if !isText(key) {
		return bytesBelow(key)
	}
	last, size := utf8.DecodeLastRuneInString(key)
	prefix := key[:len(key)-size]
	previous := last - 1
	for !utf8.ValidRune(previous) { // skip the surrogates
		previous--
	}
	if previous == 0 {
		return prefix
	}
	return prefix + string(previous) + string(utf8.MaxRune)
}

// bytesBelow is like [cursorBelow], but may return any bytes.
func bytesBelow(key string) string {
	const padding = "\xff\xff\xff\xff\xff\xff\xff\xff"
	prefix, last := key[:len(key)-1], key[len(key)-1]
	if last == 0 {
		return prefix
	}
	return prefix + string([]byte{last - 1}) + padding
}

func isText(s string) bool { return utf8.ValidString(s) && !strings.Contains(s, "\x00") }
