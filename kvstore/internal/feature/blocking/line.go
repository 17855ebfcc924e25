package blocking

import (
	"slices"
	"sort"

	"github.com/skshohagmiah/clusterkit/internal/base/valuetype"
)

// line has the places for one key, and what is known of the key. It can have tens of thousands of
// places, so no method looks at each.
type line struct {
	// places has those that wait for each type, sorted by their order. No list is empty.
	places map[valuetype.Type][]*place
	// turn is the place that has the turn, or nil.
	turn *place
	size size
	// commits counts the writes of the key since the line began.
	commits uint64
}

// size is the type of a key and the number of its elements. It is zero for an absent key.
type size struct {
	exists   bool
	kind     valuetype.Type
	elements int
	// version is that of the value. A commit does not report it.
	version string
}

// has reports whether the key has an element for a command on a type.
func (s size) has(kind valuetype.Type) bool { return s.kind == kind && s.elements > 0 }

// add puts a place behind all whose order is not later.
func (ln *line) add(p *place) {
	places := ln.places[p.kind]
	i := sort.Search(len(places), func(i int) bool { return places[i].order.after(p.order) })
	ln.places[p.kind] = slices.Insert(places, i, p)
}

// remove takes out a place that is in the line.
func (ln *line) remove(p *place) {
	if ln.turn == p {
		ln.turn = nil
	}
	places := ln.places[p.kind]
	from := sort.Search(len(places), func(i int) bool { return !p.order.after(places[i].order) })
	i := from + slices.Index(places[from:], p)
	switch {
	case len(places) == 1:
		delete(ln.places, p.kind)
	case i == 0: // the usual case, in which the others need not move
		places[0] = nil
		ln.places[p.kind] = places[1:]
	default:
		ln.places[p.kind] = slices.Delete(places, i, i+1)
	}
}

// next returns the place that should get a turn now, or nil.
func (ln *line) next() *place {
	places := ln.places[ln.size.kind]
	if ln.turn != nil || ln.size.elements == 0 || ln.size.kind == valuetype.Stream || len(places) == 0 {
		return nil
	}
	if places[0].held {
		return nil
	}
	return places[0]
}
