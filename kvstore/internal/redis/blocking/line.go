package blocking

import (
	"slices"
	"sort"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
)

// line has the waiters for one key in the order in which they are served, on the key's primary. Each
// waiter has a [place] in it.
//
// When the key has an element, the first waiter gets the turn: the permission to pop now. A turn
// reserves no element, and changes no data. It ends when the waiter has popped or left, or after
// [turnTime] without a pop. Then the next waiter gets the turn, if an element is left.
//
// For example, A and then B call "BLPOP jobs 0", and a producer pushes two jobs. A gets the turn, and
// pops the first job. Only then does B get the turn, and pops the second.
//
// A line can have tens of thousands of places, so no method looks at each.
type line struct {
	// places has the waiters by the type that they expect, because BLPOP and BZPOPMIN can wait for the
	// same key. Each slice is sorted by [place.order], and none is empty.
	places map[valuetype.Type][]*place
	// turn is the waiter that may pop now, or nil.
	turn *place
	// size is the latest known state of the key.
	size size
	// commits counts the writes of the key since the line was created. [lines.recordSizes] uses it to
	// notice that a read of the key is outdated.
	commits uint64
}

// size is the type of a key and the number of its elements. It is zero for an absent key.
type size struct {
	exists   bool
	kind     valuetype.Type
	elements int
	// version is the version of the key's value. It is set only by a read, and is empty in a size that
	// was taken from a commit.
	version string
}

// has reports whether the key holds a collection of this type with at least one element.
func (s size) has(kind valuetype.Type) bool { return s.kind == kind && s.elements > 0 }

// add inserts a waiter into the line, which is sorted by [place.order]. Among waiters with an equal
// order, it becomes the last.
func (ln *line) add(p *place) {
	places := ln.places[p.kind]
	i := sort.Search(len(places), func(i int) bool { return places[i].order.after(p.order) })
	ln.places[p.kind] = slices.Insert(places, i, p)
}

// remove removes a waiter, which must be in the line. If it has the turn, the turn ends.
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

// next returns the waiter that should be allowed to pop now: the first one that waits for the key's
// type. It returns nil if the key is empty, if another waiter may pop at the moment, or if the first
// one still has to wait for [rejoinTime] after a failover. It also returns nil for a stream, whose
// readers remove nothing and so need not take turns.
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
