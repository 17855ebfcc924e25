package replica

import (
	"maps"
	"slices"
	"sync"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/disk/storage"
)

// This file reads the overlay in the order of its keys, for [View.Range]. The cost of a read does
// not depend on the size of the overlay.

// maxLateKeys is the number of late keys from which a [keyOrder] merges them with the others.
const maxLateKeys = 256

// keyOrder has the keys of a table in order. The first sorted scan builds it, so writes pay
// nothing in a table that no such scan reads.
//
// Invariant: once used is set, each key of the table is in added, early or late.
type keyOrder struct {
	// The lock of the overlay guards used, and the keys that were added since the last scan.
	used  bool
	added []string

	// early and late are sorted, and are replaced instead of changed.
	mu          sync.Mutex
	early, late []string
}

// add records a new key of the table. The caller holds the lock of the overlay.
func (k *keyOrder) add(key []byte) {
	if k.used {
		k.added = append(k.added, string(key))
	}
}

// sortedKeys returns all keys of a table, in two sorted lists. Commits do not wait for the
// sorting.
func (o *overlay) sortedKeys(t *table) [2][]string {
	k := &t.order
	k.mu.Lock()
	defer k.mu.Unlock()
	o.mu.Lock()
	added := k.added
	if !k.used {
		added = slices.AppendSeq(make([]string, 0, len(t.keys)), maps.Keys(t.keys))
	}
	k.used = true
	k.added = nil
	o.mu.Unlock()

	if len(added) > 0 {
		slices.Sort(added)
		k.late = mergeKeys(k.late, added)
	}
	if len(k.late) > maxLateKeys {
		k.early = mergeKeys(k.early, k.late)
		k.late = nil
	}
	return [2][]string{k.early, k.late}
}

// mergeKeys returns a new sorted list with the keys of two sorted lists.
func mergeKeys(a, b []string) []string {
	all := make([]string, 0, len(a)+len(b))
	for _, key := range b {
		before, _ := slices.BinarySearch(a, key)
		all = append(all, a[:before]...)
		all = append(all, key)
		a = a[before:]
	}
	return append(all, a...)
}

// recentWrites yields the writes in some tables in the order of their keys. The tables may have
// left the overlay since.
type recentWrites struct {
	overlay *overlay
	tables  []*table
	// lists are the remaining keys, sorted and not empty. A key may be in several.
	lists   [][]string
	reverse bool
}

// ordered returns the writes from one key to below another.
func (o *overlay) ordered(from, below string, reverse bool) *recentWrites {
	o.mu.RLock()
	w := &recentWrites{overlay: o, tables: slices.Clone(o.tables), reverse: reverse}
	o.mu.RUnlock()
	for _, t := range w.tables {
		for _, keys := range o.sortedKeys(t) {
			first, _ := slices.BinarySearch(keys, from)
			end, _ := slices.BinarySearch(keys, below)
			if first < end {
				w.lists = append(w.lists, keys[first:end])
			}
		}
	}
	return w
}

// next returns the newest state of the next key, or an entry without a key at the end.
func (w *recentWrites) next() storage.Entry {
	if len(w.lists) == 0 {
		return storage.Entry{}
	}
	key := w.nextKey()
	w.overlay.mu.RLock()
	defer w.overlay.mu.RUnlock()
	var c change
	for _, t := range w.tables {
		if newer, ok := t.keys[key]; ok {
			c = newer
		}
	}
	return recentEntry([]byte(key), c)
}

// nextKey removes the next key from the lists.
func (w *recentWrites) nextKey() string {
	key := w.first(w.lists[0])
	for _, keys := range w.lists[1:] {
		if w.reverse {
			key = max(key, w.first(keys))
		} else {
			key = min(key, w.first(keys))
		}
	}
	for i, keys := range w.lists {
		if w.first(keys) == key {
			w.lists[i] = w.rest(keys)
		}
	}
	w.lists = slices.DeleteFunc(w.lists, func(keys []string) bool { return len(keys) == 0 })
	return key
}

// first returns the key of a list that is read first.
func (w *recentWrites) first(keys []string) string {
	if w.reverse {
		return keys[len(keys)-1]
	}
	return keys[0]
}

// rest returns a list without the key that is read first.
func (w *recentWrites) rest(keys []string) []string {
	if w.reverse {
		return keys[:len(keys)-1]
	}
	return keys[1:]
}
