package replica

import (
	"slices"
	"sort"
	"strings"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// The [overlay] keeps its writes in Go maps, which have no order. This file lists them in the order of
// their keys, for ranges and snapshots. The lists are kept between reads and never change, so a reader
// pays only for the writes since the previous one, and needs neither a copy nor a lock.

// maxLateKeys is the length above which the short list of a [keyOrder] is merged into the long one.
const maxLateKeys = 256

// keyedChange is an element of a sorted list.
type keyedChange struct {
	key string
	*change
}

func compareWithKey(c keyedChange, key string) int { return strings.Compare(c.key, key) }

// keyOrder has the changes of one [table] in sorted order. The first reader of the table builds it, so
// writes pay nothing for it in a table that no scan reads.
//
// Later changes are collected in added. The next reader sorts them into the short list late, which is
// cheap. Only when late has grown is it merged into the long list early.
//
// Invariant: once used is set, the last change of each key is in added, or else in late, or else in early.
type keyOrder struct {
	// The lock of the [overlay] guards used and added.
	used  bool
	added []keyedChange
	// [overlay.sorting] guards early and late. They are replaced and never changed.
	early, late []keyedChange
}

// add records a new change of the table. The caller holds the lock of the [overlay].
func (k *keyOrder) add(key string, c *change) {
	if k.used {
		k.added = append(k.added, keyedChange{key, c})
	}
}

// takeUnlisted returns the changes that no list has yet. The caller holds the lock of the [overlay].
func (t *table) takeUnlisted() []keyedChange {
	k := &t.order
	if !k.used {
		k.used = true
		k.added = make([]keyedChange, 0, len(t.keys))
		for key, c := range t.keys {
			k.add(key, c)
		}
	}
	added := k.added
	k.added = nil
	for _, c := range added {
		c.isListed = true
	}
	return added
}

// insert sorts changes of distinct keys into the lists.
func (k *keyOrder) insert(added []keyedChange) {
	if len(added) == 0 {
		return
	}
	slices.SortFunc(added, func(a, b keyedChange) int { return compareWithKey(a, b.key) })
	k.late = mergeLists(k.late, added)
	if len(k.late) > maxLateKeys {
		k.early = mergeLists(k.early, k.late)
		k.late = nil
	}
}

// mergeLists returns a new sorted list. A change in newer replaces one of the same key in older.
func mergeLists(older, newer []keyedChange) []keyedChange {
	all := make([]keyedChange, 0, len(older)+len(newer))
	for _, c := range newer {
		before, isReplaced := slices.BinarySearchFunc(older, c.key, compareWithKey)
		all = append(all, older[:before]...)
		all = append(all, c)
		older = older[before:]
		if isReplaced {
			older = older[1:]
		}
	}
	return append(all, older...)
}

// sortedWrites has the writes of an [overlay] at one instant, in sorted lists. If several lists have a key,
// the last of them has its newest change.
type sortedWrites [][]keyedChange

// sorted returns the present writes, and about how much memory they keep. It sorts without the lock of
// the overlay, so commits do not wait for that.
func (o *overlay) sorted() (writes sortedWrites, memory int64) {
	o.sorting.Lock()
	defer o.sorting.Unlock()
	o.mu.Lock()
	tables := slices.Clone(o.tables)
	unlisted := make([][]keyedChange, len(tables))
	for i, t := range tables {
		unlisted[i] = t.takeUnlisted()
		memory += t.memory
	}
	o.mu.Unlock()

	for i, t := range tables {
		t.order.insert(unlisted[i])
		writes = append(writes, t.order.early, t.order.late)
	}
	return writes, memory
}

// shared returns the present writes with a prefix from the sorted lists, and about how much memory they keep.
func (o *overlay) shared(prefix string) (sortedWrites, int64) {
	writes, memory := o.sorted()
	part := writes.withPrefix(prefix, "")
	if memory > maxRecentBytes {
		memory = part.detach()
	}
	return part, memory
}

// copied is like [overlay.shared] for a single read of few keys, such as the intents. It builds no lists.
// These would keep each change in memory beside its replacement, so the tables would fill sooner.
func (o *overlay) copied(prefix string) (writes sortedWrites, memory int64) {
	o.mu.RLock()
	defer o.mu.RUnlock()
	for _, t := range o.tables {
		var list []keyedChange
		for _, key := range t.names {
			if strings.HasPrefix(key, prefix) {
				c := *t.keys[key]
				list = append(list, keyedChange{key, &c})
				memory += int64(len(key) + len(c.value))
			}
		}
		slices.SortFunc(list, func(a, b keyedChange) int { return compareWithKey(a, b.key) })
		writes = append(writes, list)
	}
	return writes, memory
}

// between returns the writes from a key up to the first one that is beyond the range. No list is empty.
func (w sortedWrites) between(from string, isBeyond func(key string) bool) (part sortedWrites) {
	for _, list := range w {
		first, _ := slices.BinarySearchFunc(list, from, compareWithKey)
		list = list[first:]
		end := sort.Search(len(list), func(i int) bool { return isBeyond(list[i].key) })
		if end > 0 {
			part = append(part, list[:end])
		}
	}
	return part
}

// withPrefix returns the writes whose keys have a prefix and are not below from.
func (w sortedWrites) withPrefix(prefix, from string) sortedWrites {
	return w.between(max(prefix, from), func(key string) bool { return !strings.HasPrefix(key, prefix) })
}

// detach copies the lists, so that they keep no other writes in memory. It returns the size of their keys
// and values.
func (w sortedWrites) detach() (bytes int64) {
	for i, list := range w {
		w[i] = slices.Clone(list)
		for _, c := range list {
			bytes += int64(len(c.key) + len(c.value))
		}
	}
	return bytes
}

// recentWrites iterates over the result of [sortedWrites.between], which it uses up.
type recentWrites struct {
	lists   sortedWrites
	reverse bool
}

// next returns the newest state of the next key, or an entry without a key at the end.
func (w *recentWrites) next() storage.Entry {
	if len(w.lists) == 0 {
		return storage.Entry{}
	}
	next := w.first(w.lists[0])
	for _, list := range w.lists[1:] {
		c := w.first(list)
		if !w.reverse && c.key <= next.key || w.reverse && c.key >= next.key {
			next = c
		}
	}
	for i, list := range w.lists {
		if w.first(list).key == next.key {
			w.lists[i] = w.rest(list)
		}
	}
	w.lists = slices.DeleteFunc(w.lists, func(list []keyedChange) bool { return len(list) == 0 })
	return next.entry()
}

// first returns the change of a list that is read first.
func (w *recentWrites) first(list []keyedChange) keyedChange {
	if w.reverse {
		return list[len(list)-1]
	}
	return list[0]
}

// rest returns a list without the change that is read first.
func (w *recentWrites) rest(list []keyedChange) []keyedChange {
	if w.reverse {
		return list[:len(list)-1]
	}
	return list[1:]
}

// entry returns the change in the form that an [Iterator] merges.
func (c keyedChange) entry() storage.Entry {
	value := storage.Value{Data: c.value, Epoch: c.at.Epoch, LSN: c.at.LSN, Expires: c.expires, Type: c.valueType}
	return storage.Entry{
		Item:    storage.Item{Key: []byte(c.key), Value: value},
		Deleted: c.kind != effect.Set,
		Size:    len(c.value),
	}
}
