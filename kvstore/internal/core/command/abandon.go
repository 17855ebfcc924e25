package command

import (
	"bytes"
	"cmp"
	"strconv"

	"github.com/skshohagmiah/clusterkit/internal/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

// generation is one that has pages, and the key whose head has named it.
type generation struct {
	number uint64
	head   *entry
}

func (tx *Tx) noteGeneration(head *entry, number uint64) {
	if number != 0 && tx.outer == nil {
		tx.generations = append(tx.generations, generation{number: number, head: head})
	}
}

// markAbandoned marks the generations whose heads the request has deleted or replaced, so that their
// pages are deleted soon. That is optional, because the primary also compares all markers with their heads.
func (tx *Tx) markAbandoned() {
	for _, g := range tx.generations {
		if g.head.names(g.number) || tx.written > maxEntry/2 {
			continue
		}
		marker := pagekey.Marker(g.head.key, g.number)
		if i, written := tx.pageEffects[string(marker)]; written && tx.effects[i].Kind == effect.Delete {
			continue
		}
		tx.writePage(effect.Effect{Kind: effect.Set, Key: marker, Value: []byte(pagekey.Abandoned)})
	}
}

// Abandon returns a plan that marks those markers as abandoned of which [IsOrphan] is true.
func Abandon(markers [][]byte) Plan {
	p := Plan{abandon: markers, Writes: true}
	for _, marker := range markers {
		p.Keys = append(p.Keys, NameOf(marker))
	}
	return p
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
	return !head.names(generation)
}

// names reports whether the item is a head whose pages have a generation.
func (i Item) names(generation uint64) bool {
	return i.Type.IsCollection() && collection.Generation(i.Data) == generation
}
