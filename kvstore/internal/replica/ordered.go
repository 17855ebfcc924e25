package replica

import (
	"maps"
	"slices"
	"sync"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
)

// The [overlay] keeps its writes in Go maps, which have no order. This file reads them in the order
// of their keys, for [View.Range]. The sorted keys are kept between reads, so a read does not have
// to sort the whole overlay again.

// maxLateKeys is the length above which the short list of a [keyOrder] is merged into the long one.
const maxLateKeys = 256

// keyOrder has the keys of one [table] of the overlay in sorted order. The first [View.Range] that
// reads the table builds it, so writes pay nothing for it in a table that no range reads.
//
// Keys that are written later are collected in added. The next range sorts them into the short list
// late, which is cheap. Only when late has grown is it merged into the long list early.
//
// Invariant: once used is set, each key of the table is in added, early or late.
type keyOrder struct {
	// used is set once a [View.Range] has read the table. From then on, added collects the keys
	// that are new in the table, unsorted, until the next such read sorts them. The lock of the
	// [overlay] guards both.
	used  bool
	added []string

	// early and late together have the table's keys up to the last range read, and each is sorted.
	// late is a short list of the newer keys, so that adding some does not copy the long list
	// early. mu guards both. They are replaced and never changed, so a reader may keep using them
	// without the lock.
	mu          sync.Mutex
	early, late []string
}

// add records a new key of the table. The caller holds the lock of the [overlay].
func (k *keyOrder) add(key []byte) {
	if k.used {
		k.added = append(k.added, string(key))
	}
}

// sortedKeys returns all keys of a table, in two sorted lists. It sorts without the lock of the
// [overlay], so commits do not wait for that.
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

// recentWrites iterates over the writes in the [overlay], in the order of their keys. It keeps the
// tables that the overlay had when it was created, so it misses no write that moves to the storage
// meanwhile.
type recentWrites struct {
	overlay *overlay
	tables  []*table
	// lists have the keys that are still to be read, up to two lists for each table. Each list is
	// sorted and not empty. A key that several tables have is in several lists.
	lists   [][]string
	reverse bool
}

// ordered returns an iterator over the [overlay]'s writes of the keys k with from <= k < below.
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
			c = *newer
		}
	}
	return recentEntry([]byte(key), c)
}

// nextKey returns the lowest key of all lists, or the highest in reverse, and removes it from them.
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
