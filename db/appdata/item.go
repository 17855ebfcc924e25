package appdata

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/cespare/xxhash/v2"
)

// Version is clusterkit.Version.
type Version struct{ Epoch, Counter uint64 }

// Compare returns -1, 0 or +1 if v is below, equal to or above other.
func (v Version) Compare(other Version) int {
	return cmp.Or(cmp.Compare(v.Epoch, other.Epoch), cmp.Compare(v.Counter, other.Counter))
}

// After reports whether v is higher than other.
func (v Version) After(other Version) bool { return v.Compare(other) > 0 }

// IsAssigned reports whether a primary has assigned the version. It then belongs to only one value.
func (v Version) IsAssigned() bool { return v.Epoch > 0 }

// Item is clusterkit.Item, which documents the fields.
type Item struct {
	Key     string
	Value   []byte
	Version Version
	Deleted bool
}

// Absent returns the item that stands for a key which the storage does not have: a tombstone
// without a version.
func Absent(key string) Item { return Item{Key: key, Deleted: true} }

// Exists reports whether the storage has the item, even as a tombstone.
func (i Item) Exists() bool { return i.Version != Version{} }

// Size returns the bytes of the key and the value.
func (i Item) Size() int { return len(i.Key) + len(i.Value) }

// SizeOf returns the bytes of all keys and values.
func SizeOf(items []Item) (size int) {
	for _, item := range items {
		size += item.Size()
	}
	return size
}

// Summary describes an item without its value. Equal items have equal summaries.
type Summary struct {
	Key     string
	Version Version
	Deleted bool
	// Hash is that of the value. It is 0 for a tombstone, whose value has no meaning.
	Hash uint64
}

// Summary returns the summary of the item.
func (i Item) Summary() Summary {
	summary := Summary{Key: i.Key, Version: i.Version, Deleted: i.Deleted}
	if !i.Deleted {
		summary.Hash = xxhash.Sum64(i.Value)
	}
	return summary
}

// Latest sorts items by key, as Store expects them. Of several items with one key, it keeps the
// last. It reuses the memory of the slice.
func Latest(items []Item) []Item {
	slices.Reverse(items)
	slices.SortStableFunc(items, func(a, b Item) int { return cmp.Compare(a.Key, b.Key) })
	return slices.CompactFunc(items, func(a, b Item) bool { return a.Key == b.Key })
}

// CheckStored returns an error unless held, which Read has returned, is the stored item or a later one.
func CheckStored(stored, held Item) error {
	if held.Version.After(stored.Version) || held.Summary() == stored.Summary() {
		return nil
	}
	fix := "check that Store commits, and that both keep Value, Version and Deleted"
	if held.Version == stored.Version {
		fix = "it has other contents with the same version: let Store replace an item with an equal version (>= and not >), and check that both keep Value, Version and Deleted"
	}
	return &Error{Cause: fmt.Errorf("Storage.Store has succeeded for the key %.100q, but Storage.Read does not return that item: %s", stored.Key, fix)}
}
