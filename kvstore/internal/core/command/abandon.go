package command

import (
	"bytes"
	"cmp"
	"strconv"

	"github.com/skshohagmiah/clusterkit/internal/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

// usedGeneration is one that has pages, and the key whose head has named it.
type usedGeneration struct {
	number uint64
	head   *entry
}

func (tx *Tx) noteGeneration(head *entry, number uint64) {
	if number != 0 && tx.outer == nil {
		tx.pages.generations = append(tx.pages.generations, usedGeneration{number: number, head: head})
	}
}

// markAbandoned marks the generations whose heads the request has deleted or replaced, so that their
// pages are deleted soon. That is optional, because the primary also compares all markers with their heads.
func (tx *Tx) markAbandoned() {
	for _, g := range tx.pages.generations {
		if g.head.isHeadOf(g.number) || tx.written > maxEntry/2 {
			continue
		}
		marker := pagekey.Marker(g.head.key, g.number)
		if i, written := tx.pages.effects[string(marker)]; written && tx.effects[i].Kind == effect.Delete {
			continue
		}
		tx.writePage(effect.Effect{Kind: effect.Set, Key: marker, Value: []byte(pagekey.Abandoned)})
	}
}

// Abandon is the work that hands unused pages over to a [Purge]. It has the stored keys of markers whose
// collections seem to be gone, for example because a SET has replaced a large list. It checks that
// again with the keys latched ([IsOrphan]), and sets each such marker to [pagekey.Abandoned].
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

// abandon executes [Abandon] for one marker.
func (tx *Tx) abandon(key []byte) {
	head, id, _ := pagekey.Split(key)
	tx.loaded = 0 // it keeps no value
	item := tx.read(&entry{key: head}, true)
	marker, err := tx.source.Item(key, Want{Value: true, Latest: true})
	tx.failure = cmp.Or(tx.failure, err)
	if marker.Found && IsOrphan(marker.Data, id.Generation, item, tx.now.Clock) {
		tx.writePage(effect.Effect{Kind: effect.Set, Key: key, Value: []byte(pagekey.Abandoned)})
	}
}

// IsOrphan reports whether no head names a generation, and none is still to come. marker is the value of
// its marker, and head the state of its key.
func IsOrphan(marker []byte, generation uint64, head Item, clock uint64) bool {
	if text, isStaged := bytes.CutPrefix(marker, []byte(pagekey.Staged)); isStaged {
		until, _ := strconv.ParseUint(string(text), 10, 64)
		if clock <= until {
			return false
		}
	}
	return !head.isHeadOf(generation)
}

// isHeadOf reports whether the item is a head whose pages have a generation.
func (i Item) isHeadOf(generation uint64) bool {
	return i.Type.IsCollection() && collection.Generation(i.Data) == generation
}

// isSmallHead reports whether an item is a collection whose head is no larger than most that have pages.
func isSmallHead(item Item) bool {
	return item.Type.IsCollection() && len(item.Data)+item.Unread <= 2<<10
}
