package datatype

import (
	"iter"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/collection"
)

// selection is the part of a sorted set that a command on a range returns, counts or removes.
type selection struct {
	set collection.SortedSet
	// from is the first rank, and to the one after the last. Invariant: from <= to.
	from, to int
	// strays are ranks between from and to that are not selected, in rising order. There are some
	// only for a range of members, as in ZRANGEBYLEX, in a set whose scores differ: see [lexRange].
	strays []int
}

// selectFrom selects the elements at the positions from to below to. The positions count from the
// end start, so with [Back], position 0 is the element with the highest rank.
func selectFrom(z collection.SortedSet, start End, from, to int) selection {
	if start == Back {
		return selection{set: z, from: z.Len() - to, to: z.Len() - from}
	}
	return selection{set: z, from: from, to: to}
}

func (s selection) len() int { return s.to - s.from - len(s.strays) }

// elements yields the selected elements, in rising order if start is [Front], and in falling order
// if it is [Back].
func (s selection) elements(start End) iter.Seq[scored] {
	rank, step := s.from, 1
	if start == Back {
		rank, step = s.to-1, -1
	}
	return func(yield func(scored) bool) {
		for element := range s.set.Range(s.from, s.to, start == Back) {
			_, isStray := slices.BinarySearch(s.strays, rank)
			if !isStray && !yield(element) {
				return
			}
			rank += step
		}
	}
}

// remove removes the selected elements. It begins with the last, so that the other ranks stay valid.
func (s selection) remove() {
	to := s.to
	for _, stray := range slices.Backward(s.strays) {
		s.set.RemoveRanks(stray+1, to)
		to = stray
	}
	s.set.RemoveRanks(s.from, to)
}

// window is the part of a range that the options REV and LIMIT ask for. Beginning at the end start,
// it skips offset elements and then takes count. A negative count takes all the rest. For example,
// REV LIMIT 10 5 is window{start: Back, offset: 10, count: 5}.
type window struct {
	start         End
	offset, count int
}

var wholeRange = window{start: Front, count: -1}

// of applies the window to the range of the ranks from to below to, and returns the elements that
// are left. If from is above to, the range is empty.
func (w window) of(z collection.SortedSet, from, to int) selection {
	if w.offset < 0 || w.offset >= to-from {
		return selection{set: z}
	}
	count := to - from - w.offset
	if w.count >= 0 {
		count = min(count, w.count)
	}
	if w.start == Back {
		return selection{set: z, from: to - w.offset - count, to: to - w.offset}
	}
	return selection{set: z, from: from + w.offset, to: from + w.offset + count}
}
