package bulk

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
)

// These are the largest string and the largest element that fit into one WAL entry.
const (
	maxSmallValue   = 1<<20 - 1
	maxSmallElement = 1_000_000
)

// HasLargeValue reports whether the record has a string or an element that does not fit into one WAL entry.
func (r Record) HasLargeValue() bool {
	if r.Part == nil {
		return len(r.Value) > maxSmallValue
	}
	return slices.ContainsFunc(r.Part.Elements, func(e collection.Element) bool {
		return contentBytes(r.Part.Type, e) > maxSmallElement
	})
}

// contentBytes returns the size of an element without its score or its ID, which its limit does not count.
func contentBytes(kind valuetype.Type, e collection.Element) int {
	switch kind {
	case valuetype.SortedSet:
		return len(e[0])
	case valuetype.Stream:
		return collection.ElementBytes(e[1:])
	default:
		return collection.ElementBytes(e)
	}
}
