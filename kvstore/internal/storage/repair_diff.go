package storage

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
)

// correction would give a key the state that it has on a source.
type correction struct {
	key []byte
	// item is nil if the key would be deleted.
	item *Item
	// gain is what the correction adds to the sum of the keys.
	gain Sum
	// likely is set if the local item is missing, corrupt, or older than that of the source.
	likely bool
}

func (c correction) lsn() uint64 {
	if c.item == nil {
		return 0
	}
	return c.item.LSN
}

func byKey(a, b correction) int { return bytes.Compare(a.key, b.key) }

// correctionsByKey has at most one correction for each key.
type correctionsByKey map[string]correction

// keepNewest adds c, unless its key has a correction with a newer item.
func (m correctionsByKey) keepNewest(c correction) {
	if c.lsn() >= m[string(c.key)].lsn() {
		m[string(c.key)] = c
	}
}

func (m correctionsByKey) sorted() []correction { return slices.SortedFunc(maps.Values(m), byKey) }

// keyDiff is the result of comparing the snapshot of a [keyRepair] with a source.
type keyDiff struct {
	// corrections are sorted by key.
	corrections []correction
	// current is set if the source is in sync, and its pages lie between the snapshot and the present
	// checkpoint. A key that was not written in that time must then be equal on both.
	current bool
	// unreliable is set if corrections may be missing, or a [KeyPage] was unreliable.
	unreliable bool
	// deficit is that of the source.
	deficit Sum
}

// maxCorrections limits the memory of a [keyDiff].
const maxCorrections = 1 << 18

var errTooDifferent = errors.New("storage: too many keys differ")

// compareWith compares the snapshot with all keys of a source.
func (k *keyRepair) compareWith(ctx context.Context, source Source) (keyDiff, error) {
	diff := keyDiff{current: source.InSync()}
	var from []byte
	for {
		page, err := source.Keys(ctx, from, k.checkpoint.LSN)
		if err != nil {
			return diff, err
		}
		if page.NoData {
			return diff, ErrNotFound
		}
		if from == nil {
			diff.deficit = page.Deficit
		}
		diff.unreliable = diff.unreliable || page.Unreliable
		if !follows(page.At, k.checkpoint.Position) {
			diff.current = false
		}
		if err := k.comparePage(&diff, from, page); err != nil {
			return diff, err
		}
		if page.Next == nil {
			diff.current = diff.current && page.Deficit == diff.deficit && k.reaches(ctx, page.At)
			if diff.unreliable || page.Deficit != (Sum{}) {
				err = k.dropUnreadable(ctx, source, &diff)
			}
			return diff, err
		}
		if bytes.Compare(page.Next, from) <= 0 {
			return diff, ErrOrder
		}
		from = page.Next
	}
}

// dropUnreadable removes the corrections whose values a corrupt source cannot read. Only the checksum of
// a value shows that its key and its header are intact.
func (k *keyRepair) dropUnreadable(ctx context.Context, source Source, diff *keyDiff) error {
	var offered []ItemID
	for _, c := range diff.corrections {
		if c.item != nil {
			offered = append(offered, ItemID{Key: c.key, LSN: c.lsn(), Hash: k.hasher.HashItem(k.generation.Partition, *c.item)})
		}
	}
	unreadable := map[string]bool{}
	for batch := range slices.Chunk(offered, repairBatch) {
		missing, err := k.fetchValues(ctx, source, batch, func([]Item) error { return nil })
		if err != nil {
			return err
		}
		for _, id := range missing {
			unreadable[string(id.Key)] = true
			diff.unreliable = true
		}
	}
	diff.corrections = slices.DeleteFunc(diff.corrections, func(c correction) bool { return unreadable[string(c.key)] })
	return nil
}

// follows reports whether a can be at or after b in the same log.
func follows(a, b partition.Position) bool { return a == b || a.LSN > b.LSN && a.Epoch >= b.Epoch }

// reaches waits until the entry at a position is stored, and reports whether it is.
func (k *keyRepair) reaches(ctx context.Context, at partition.Position) bool {
	if err := k.AwaitEntry(ctx, at.LSN); err != nil {
		return false
	}
	c, _ := k.store.Checkpoint(k.generation.Partition)
	return follows(c.Position, at)
}

// comparePage adds the corrections for the range of keys that a page covers. It skips items that are
// newer than the snapshot: the log brings them, and a busy partition has too many.
func (k *keyRepair) comparePage(diff *keyDiff, from []byte, page KeyPage) error {
	remote := map[string]Item{}
	for _, item := range page.Items {
		remote[string(item.Key)] = item
	}
	first := len(diff.corrections)
	err := k.snapshot.eachStored(from, func(key []byte, stored layout.Stored) bool {
		if page.Next != nil && bytes.Compare(key, page.Next) >= 0 {
			return false
		}
		local := idOf(&k.hasher, key, stored)
		c := correction{}
		if item, ok := remote[string(key)]; ok {
			delete(remote, string(key))
			c = k.insertion(item)
		}
		c.gain.remove(local.Hash)
		if c.gain != (Sum{}) && c.lsn() <= k.checkpoint.LSN {
			c.key = bytes.Clone(key)
			c.likely = c.lsn() > local.LSN || !k.snapshot.readable(key, stored)
			diff.corrections = append(diff.corrections, c)
		}
		return len(diff.corrections) <= maxCorrections
	})
	for _, item := range remote {
		if item.LSN <= k.checkpoint.LSN {
			diff.corrections = append(diff.corrections, k.insertion(item))
		}
	}
	if len(diff.corrections) > maxCorrections {
		return cmp.Or(err, errTooDifferent)
	}
	slices.SortFunc(diff.corrections[first:], byKey)
	return err
}

// insertion returns the correction for an item that the snapshot lacks.
func (k *keyRepair) insertion(item Item) correction {
	c := correction{key: item.Key, item: &item, likely: true}
	c.gain.add(k.hasher.HashItem(k.generation.Partition, item))
	return c
}

// areDistinctLosses reports whether two replicas have each lost at most one item, and not the same.
// If their keys are equal nevertheless, later writes have replaced both items.
func areDistinctLosses(a, b Sum) bool { return a != b && a.Count <= 1 && b.Count <= 1 }

// explain returns corrections whose gains add up to the deficit. The digest has 64 bits, so a wrong
// choice practically never does. The candidates are sorted by key.
func explain(deficit Sum, candidates []correction) (chosen []correction, ok bool) {
	likely := slices.DeleteFunc(slices.Clone(candidates), func(c correction) bool { return !c.likely })
	for _, list := range [][]correction{likely, candidates} {
		if chosen, ok := findRange(deficit, list); ok {
			return chosen, true
		}
		if len(list) > maxSubsetSearch {
			continue
		}
		if chosen, ok := findSubset(deficit, list); ok {
			return chosen, true
		}
	}
	return nil, false
}

// findRange tries all ranges of adjacent corrections, because a corrupt block loses adjacent keys.
func findRange(deficit Sum, list []correction) (chosen []correction, ok bool) {
	// starts maps the total at the end of a matching range to the start of that range.
	starts := map[Sum]int{}
	var total Sum
	for i, c := range list {
		starts[total.plus(deficit)] = i
		total = total.plus(c.gain)
		if start, ok := starts[total]; ok {
			return list[start : i+1], true
		}
	}
	return nil, false
}

// maxSubsetSearch limits the input of [findSubset], whose time is exponential.
const maxSubsetSearch = 20

// findSubset tries all subsets of the corrections.
func findSubset(deficit Sum, list []correction) (chosen []correction, ok bool) {
	if deficit == (Sum{}) {
		return nil, true
	}
	for i, c := range list {
		if others, ok := findSubset(deficit.minus(c.gain), list[i+1:]); ok {
			return append(others, c), true
		}
	}
	return nil, false
}
