package command

import (
	"bytes"
	"cmp"
	"strconv"

	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

// This file finds the pages that no collection uses any more.
//
// A large collection is a tree. Its root, the head, is the value of its key, and the other nodes are
// pages with keys of their own. All these pages share a random number, their generation, which the
// head records. Each generation also has a marker: a small key which says that its pages exist. DEL,
// SET and expiry remove only the head, so that they are fast at any size. The pages are deleted later,
// in two steps. For example, the list jobs has pages of generation 42:
//
//  1. The marker of (jobs, 42) is set to [pagekey.Abandoned]. "DEL jobs" does that itself, because it
//     has read the head: see [Tx.markAbandoned]. "SET jobs x" reads nothing, and so cannot. The
//     primary later finds a marker whose key has no head of generation 42, and runs an [Abandon].
//  2. A [Purge] deletes the pages of the abandoned marker, and then the marker.
//

// usedGeneration is a set of pages that a collection has used at some point in a [Tx]. number is their
// generation, the random number in their keys. head is the entry of the collection's key, which shows
// at the end whether it still uses them.
type usedGeneration struct {
	number uint64
	head   *entry
}

// noteGeneration records for [Tx.markAbandoned] that a collection uses the pages of a generation. The
// number is 0 for a small collection, which has no pages. Only the outermost Tx keeps the record,
// because the reads and writes of nested ones pass through it.
func (tx *Tx) noteGeneration(head *entry, number uint64) {
	if number != 0 && tx.outer == nil {
		tx.pages.generations = append(tx.pages.generations, usedGeneration{number: number, head: head})
	}
}

// markAbandoned runs at the end of an evaluation. It looks for large collections that the commands
// have read and then deleted or replaced, as DEL does. It marks their pages as abandoned, so that a
// [Purge] deletes them soon.
//
// This is only a shortcut: the primary also searches for unused pages from time to time, see
// [Abandon]. So markAbandoned adds nothing to a small request that has written half of what its log
// entry may hold. A large request just gets another piece.
func (tx *Tx) markAbandoned() {
	isOneEntry := tx.limits.Piece == 0
	for _, g := range tx.pages.generations {
		if g.head.isHeadOf(g.number) || isOneEntry && tx.written > tx.limits.Written/2 {
			continue
		}
		marker := pagekey.Marker(g.head.key, g.number)
		if i, written := tx.pages.effects[string(marker)]; written && tx.effects[i].Kind == effect.Delete {
			continue
		}
		tx.writePage(effect.Effect{Kind: effect.Set, Key: marker, Value: []byte(pagekey.Abandoned)})
	}
}

// Abandon is the work that marks the pages of vanished collections as unused, so that a [Purge]
// deletes them. For example, a SET has replaced a large list, and has left its pages behind.
//
// It has the stored keys of markers, the small keys that each stand for the pages of one collection.
// The primary has found these without latches, so Abandon checks each again ([IsOrphan]) before it
// sets it to [pagekey.Abandoned].
type Abandon [][]byte

// Plan returns the plan that executes the work.
func (a Abandon) Plan() Plan {
	plan := Plan{Needs: Needs{Writes: true}, Work: a}
	for _, marker := range a {
		plan.Keys = append(plan.Keys, NameOf(marker))
	}
	return plan
}

func (a Abandon) evaluate(tx *Tx, _ []reply) (Outcome, error) {
	for _, marker := range a {
		tx.abandon(marker)
	}
	return tx.outcome(nil), tx.failure
}

// abandon sets the marker with this stored key to [pagekey.Abandoned], if it still exists and no
// collection uses its pages.
func (tx *Tx) abandon(key []byte) {
	head, id, _ := pagekey.Split(key)
	// [limits.Request.Loaded] limits the memory for values that were read. Those read for earlier markers are no
	// longer held, so count from zero.
	tx.loaded = 0
	item := tx.read(&entry{key: head}, true)
	marker, err := tx.source.Item(key, Want{Value: true, Latest: true})
	tx.failure = cmp.Or(tx.failure, err)
	if marker.Found && IsOrphan(marker.Data, id.Generation, item, tx.now.Clock) {
		tx.writePage(effect.Effect{Kind: effect.Set, Key: key, Value: []byte(pagekey.Abandoned)})
	}
}

// IsOrphan reports whether the pages of a generation are unused, and so may be deleted. marker is the
// value of their marker, and head the present state of the key whose collection they were written for.
//
// They are in use if that key still has a collection with this generation. They are also kept while an
// import is writing them, and has yet to write the key. The marker is then [pagekey.Staged], with a
// deadline on the cluster's clock.
func IsOrphan(marker []byte, generation uint64, head Item, clock uint64) bool {
	if text, isStaged := bytes.CutPrefix(marker, []byte(pagekey.Staged)); isStaged {
		until, _ := strconv.ParseUint(string(text), 10, 64)
		if clock <= until {
			return false
		}
	}
	return !head.isHeadOf(generation)
}

// isHeadOf reports whether the item is a collection that uses the pages of this generation. The item
// must have been read with its value.
func (i Item) isHeadOf(generation uint64) bool {
	return i.Type.IsCollection() && collection.Generation(i.Data) == generation
}

// isSmallHead reports whether an item is a collection whose head, the value of its key, has at most 2
// KiB. Such a head is cheap to read. Most collections with pages have one, because their heads only
// refer to the pages.
func isSmallHead(item Item) bool {
	return item.Type.IsCollection() && len(item.Data)+item.Unread <= 2<<10
}
