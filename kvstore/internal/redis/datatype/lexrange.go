package datatype

import (
	"bytes"
	"slices"
	"sort"

	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command/arg"
)

// lexRange is a range of members by their bytes, as ZRANGEBYLEX takes it. For example, "[c +" is
// all members from c on.
//
// A sorted set is in the order of its scores. If all are equal, as Redis asks for such ranges, that
// is also the order of the members, and two lookups find the range.
//
// If the scores differ, a [lexWalk] goes through the set as Redis does: from the first member in
// the range to the first one past it. It may pass members that are before the range, which are
// called strays. In a set with c, a and d at the scores 1, 2 and 3, the walk for "[c +" passes a.
// Redis returns or removes such a stray, and this store skips it.
type lexRange struct{ low, high lexEnd }

// lexEnd is the min or the max of a [lexRange]. It lies between members, and never on one, so
// inclusive and exclusive ends need no separate code. For example, the min "[c" lies just before c,
// and the min "(c" just after it.
type lexEnd struct {
	// lowest is set for "-", and highest for "+". Any other end has a member.
	lowest, highest bool
	member          []byte
	// afterMember is set if the end lies just after its member, and not just before it.
	afterMember bool
}

func parseLexRange(low, high []byte) (selector, error) {
	var r lexRange
	var err error
	if r.low, err = parseLexEnd(low, Front); err != nil {
		return nil, err
	}
	r.high, err = parseLexEnd(high, Back)
	return r.selectIn, err
}

func parseLexEnd(text []byte, end End) (lexEnd, error) {
	exclusive := bytes.HasPrefix(text, []byte("("))
	switch {
	case string(arg.BeforeNUL(text)) == "-":
		return lexEnd{lowest: true}, nil
	case string(arg.BeforeNUL(text)) == "+":
		return lexEnd{highest: true}, nil
	case exclusive, bytes.HasPrefix(text, []byte("[")):
		return lexEnd{member: text[1:], afterMember: passesEqual(end, exclusive)}, nil
	default:
		return lexEnd{}, arg.Refuse("min or max not valid string range item")
	}
}

// isAfter reports whether the end lies after a member.
func (e lexEnd) isAfter(member []byte) bool {
	if e.lowest || e.highest {
		return e.highest
	}
	order := bytes.Compare(e.member, member)
	return order > 0 || order == 0 && e.afterMember
}

// rank returns how many members of the set lie before e. Unless e is "-" or "+", all scores in the
// set must be equal, because only then are its members sorted by their bytes.
func (e lexEnd) rank(z collection.SortedSet) int {
	switch {
	case e.lowest:
		return 0
	case e.highest:
		return z.Len()
	default:
		return z.CountBefore(e.member, e.afterMember)
	}
}

// selectIn returns the elements of a set that are in the range, and in a window of it. It is a
// [selector].
func (r lexRange) selectIn(z collection.SortedSet, w window) selection {
	everything := r.low.lowest && r.high.highest
	if everything || z.Len() == 0 || z.At(0).Score == z.At(z.Len()-1).Score {
		return w.of(z, r.low.rank(z), r.high.rank(z))
	}
	return lexWalk{lexRange: r, window: w, set: z}.run()
}

// lexWalk finds the members of a [lexRange] in a set whose scores differ, by looking at one member
// after the other. Its positions count in the direction of the walk: position 0 is the lowest rank,
// or with REV the highest.
type lexWalk struct {
	lexRange
	window
	set collection.SortedSet
}

func (w lexWalk) run() selection {
	length := w.set.Len()
	nothing := selection{set: w.set}
	if w.isPast(w.memberAt(0)) || !w.hasReached(w.memberAt(length-1)) {
		return nothing
	}
	first := w.firstReached()
	if first == length || w.isPast(w.memberAt(first)) || w.offset < 0 || w.offset >= length-first {
		return nothing
	}

	from := first + w.offset
	to := from
	var strays []int
	for element := range selectFrom(w.set, w.start, from, length).elements(w.start) {
		if to-from == w.count || w.isPast(element.Member) {
			break
		}
		if !w.hasReached(element.Member) {
			strays = append(strays, w.rankAt(to))
		}
		to++
	}
	slices.Sort(strays)
	selected := selectFrom(w.set, w.start, from, to)
	selected.strays = strays
	return selected
}

// maxScannedMembers is the size of a set up to which a [lexWalk] looks at each member to find the
// beginning of a range, as Redis does. In a larger set, Redis uses a skip list, which jumps over
// members, and the walk uses a binary search instead. The method matters because the scores differ:
// the members are then not sorted, so a search that jumps can find another beginning.
const maxScannedMembers = 128

// firstReached returns the position at which the walk reaches the range, or the length of the set.
func (w lexWalk) firstReached() int {
	length := w.set.Len()
	reached := func(position int) bool { return w.hasReached(w.memberAt(position)) }
	if length > maxScannedMembers {
		return sort.Search(length, reached)
	}
	position := 0
	for position < length && !reached(position) {
		position++
	}
	return position
}

// hasReached reports whether a member is in the range or past it, in the direction of the walk.
func (w lexWalk) hasReached(member []byte) bool {
	if w.start == Back {
		return w.high.isAfter(member)
	}
	return !w.low.isAfter(member)
}

// isPast reports whether a member is past the range, in the direction of the walk.
func (w lexWalk) isPast(member []byte) bool {
	if w.start == Back {
		return w.low.isAfter(member)
	}
	return !w.high.isAfter(member)
}

func (w lexWalk) rankAt(position int) int {
	if w.start == Back {
		return w.set.Len() - 1 - position
	}
	return position
}

func (w lexWalk) memberAt(position int) []byte { return w.set.At(w.rankAt(position)).Member }
