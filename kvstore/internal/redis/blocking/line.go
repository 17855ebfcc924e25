package blocking

import (
	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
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
type line struct {
	// places has a queue for each type that the waiters expect, because BLPOP and BZPOPMIN can wait for the
	// same key. A wakeup in one of them is the turn.
	places feature.WaitQueues[valuetype.Type, *place]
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

// next returns the waiter that should be allowed to pop now: the first one that waits for the key's
// type. It returns nil if the key is empty, if another waiter may pop at the moment, or if the first
// one still has to wait for [rejoinTime] after a failover. It also returns nil for a stream, whose
// readers remove nothing and so need not take turns.
func (ln *line) next() *place {
	places := ln.places.Of(ln.size.kind)
	if ln.places.HasWakeup() || ln.size.elements == 0 || ln.size.kind == valuetype.Stream || len(places) == 0 {
		return nil
	}
	if places[0].held {
		return nil
	}
	return places[0]
}
