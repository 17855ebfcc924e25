package storagetest

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit"
)

// batchItems is the most items that the library stores or reads in one call.
const batchItems = 1000

func version(epoch, counter uint64) clusterkit.Version {
	return clusterkit.Version{Epoch: epoch, Counter: counter}
}

// live returns an item whose version has epoch 1.
func live(key, value string, counter uint64) clusterkit.Item {
	return clusterkit.Item{Key: key, Value: []byte(value), Version: version(1, counter)}
}

// tombstone returns a deleted item whose version has epoch 1.
func tombstone(key string, counter uint64) clusterkit.Item {
	return clusterkit.Item{Key: key, Version: version(1, counter), Deleted: true}
}

// itemsWithKeys returns an item for each key. Their values differ.
func itemsWithKeys(keys ...string) []clusterkit.Item {
	items := make([]clusterkit.Item, len(keys))
	for i, key := range keys {
		items[i] = live(key, fmt.Sprint("value", i), 1)
	}
	return items
}

// numberedKeys returns keys that are sorted in any collation.
func numberedKeys(count int) []string {
	keys := make([]string, count)
	for i := range keys {
		keys[i] = fmt.Sprintf("key%04d", i)
	}
	return keys
}

// noise returns bytes that cannot be compressed. They are the same in each run.
func noise(size int) []byte {
	data := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data) // it never fails
	return data
}

func sorted(items []clusterkit.Item) []clusterkit.Item {
	return slices.SortedFunc(slices.Values(items), func(a, b clusterkit.Item) int { return strings.Compare(a.Key, b.Key) })
}

// copyItems returns items as the library passes them to Store: sorted, and with values that are
// not nil. They share no memory with the argument.
func copyItems(items []clusterkit.Item) []clusterkit.Item {
	copies := sorted(items)
	for i := range copies {
		copies[i].Value = append([]byte{}, copies[i].Value...)
	}
	return copies
}

func hasKey(items []clusterkit.Item, key string) bool {
	return slices.ContainsFunc(items, func(item clusterkit.Item) bool { return item.Key == key })
}

// equal ignores the value of a tombstone, which has no meaning.
func equal(a, b clusterkit.Item) bool {
	if a.Key != b.Key || a.Version != b.Version || a.Deleted != b.Deleted {
		return false
	}
	return a.Deleted || bytes.Equal(a.Value, b.Value)
}

// compareItems describes the first difference. Its error continues a sentence about Read.
func compareItems(got, want []clusterkit.Item) error {
	for i := range max(len(got), len(want)) {
		switch {
		case i == len(got):
			return fmt.Errorf("yielded %d of %d items, want %s next", len(got), len(want), describe(want[i]))
		case i == len(want):
			return fmt.Errorf("yielded %s, want no further item", describe(got[i]))
		case !equal(got[i], want[i]):
			return fmt.Errorf("yielded %s, want %s", describe(got[i]), describe(want[i]))
		}
	}
	return nil
}

func describe(item clusterkit.Item) string {
	content := "value " + quote(string(item.Value))
	if item.Deleted {
		content = "deleted"
	}
	return fmt.Sprintf("{key %s, %s, epoch %d, counter %d}", quote(item.Key), content, item.Version.Epoch, item.Version.Counter)
}

func describeKeys(items []clusterkit.Item) string {
	if len(items) == 1 {
		return "key " + quote(items[0].Key)
	}
	return fmt.Sprintf("%d keys from %s to %s", len(items), quote(items[0].Key), quote(items[len(items)-1].Key))
}

// quote shortens a long string to its two ends and its length.
func quote(s string) string {
	const end = 12
	if len(s) <= 3*end {
		return fmt.Sprintf("%+q", s)
	}
	return fmt.Sprintf("%+q...%+q (%d bytes)", s[:end], s[len(s)-end:], len(s))
}
