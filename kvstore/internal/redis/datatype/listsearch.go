package datatype

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command/arg"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file has the commands that search a list for an element. They read it from one end, and keep none of
// the elements that they have passed.

// search has the options for finding an element in a list by its value, as LPOS, LREM and LINSERT
// do.
type search struct {
	element []byte
	// start is the end of the list at which the search begins, and skip the number of matches that
	// it ignores at first.
	start End
	skip  int
	// count limits the matches, and maxLen the elements that are compared. 0 stands for no limit.
	count, maxLen int
}

// positions returns the positions of the matches, in the order of the search.
func (s search) positions(tx *command.Tx, l collection.List) (positions []int, err error) {
	from, to := s.start.span(cmp.Or(s.maxLen, l.Len()), l.Len())
	err = s.walk(tx, l, from, to, func(position int) bool {
		if s.skip > 0 {
			s.skip--
			return true
		}
		positions = append(positions, position)
		return len(positions) != s.count
	})
	return positions, err
}

// walk calls match for each match at the positions from to below to, until that returns false. It returns
// an error if the request cannot read so much.
func (s search) walk(tx *command.Tx, l collection.List, from, to int, match func(position int) bool) error {
	read := collection.Meter{Limit: tx.Limits().Pages, Expected: to - from, Guesses: tx.MayGrow()}
	for position, element := range l.Range(from, to, s.start == Back) {
		if !read.Add(len(element)) {
			return tx.ErrLargeRead()
		}
		if bytes.Equal(element, s.element) && !match(position) {
			break
		}
	}
	return nil
}

// maxRuns is the number of runs that LREM finds before it removes them. So its memory does not grow with
// the matches.
const maxRuns = 512

// runs returns the first matches at the positions from to below to, in the order of the search. Neighboring
// matches form one run. The search ends after limit matches, or before it would exceed [maxRuns]. isLast
// is set unless that has happened.
func (s search) runs(tx *command.Tx, l collection.List, from, to, limit int) (runs []collection.Span, isLast bool, err error) {
	isLast = true
	err = s.walk(tx, l, from, to, func(position int) bool {
		last := len(runs) - 1
		switch {
		case last >= 0 && runs[last].To == position:
			runs[last].To++
		case last >= 0 && runs[last].From == position+1:
			runs[last].From--
		case len(runs) == maxRuns:
			isLast = false
			return false
		default:
			runs = append(runs, collection.Span{From: position, To: position + 1})
		}
		limit--
		return limit > 0
	})
	return runs, isLast, err
}

// remove removes the matches, and returns their number.
func (s search) remove(tx *command.Tx, l collection.List) (int, error) {
	length := l.Len()
	limit := length
	if s.count > 0 {
		limit = s.count
	}
	removed := 0
	for unsearched := length; ; {
		from, to := s.start.opposite().span(unsearched, l.Len())
		runs, isLast, err := s.runs(tx, l, from, to, limit-removed)
		if err != nil || len(runs) == 0 {
			return removed, err
		}
		latest := runs[len(runs)-1]
		unsearched = latest.From
		if s.start == Front {
			unsearched = to - latest.To
			slices.Reverse(runs)
		}
		l.RemoveSpans(runs)
		removed = length - l.Len()
		if isLast || l.Err() != nil {
			return removed, nil //nolint:nilerr // the Tx reports the failure of its collection
		}
	}
}

// LInsert implements LINSERT key BEFORE|AFTER pivot element.
func LInsert(tx *command.Tx, a args) (reply, error) {
	side, err := endNames{"BEFORE", "AFTER"}.parse(a[2])
	if err != nil {
		return reply{}, err
	}
	l, err := openList(tx, a[1])
	if err != nil || l.Len() == 0 {
		return message.Number(0), err
	}
	pivots, err := search{element: a[3], count: 1}.positions(tx, l)
	if len(pivots) == 0 {
		return message.Number(-1), err
	}
	position := pivots[0]
	if side == Back {
		position++
	}
	l.Insert(position, a[4])
	length := l.Len()
	tx.Save(a[1], l.Collection)
	return message.Number(length), nil
}

// LRem implements LREM key count element.
func LRem(tx *command.Tx, a args) (reply, error) {
	count, err := arg.Int(a[2])
	if err != nil {
		return reply{}, err
	}
	l, err := openList(tx, a[1])
	if err != nil {
		return reply{}, err
	}
	s := search{element: a[3], count: count}
	if count < 0 {
		s.start = Back
		s.count = -count
	}
	removed, err := s.remove(tx, l)
	if err != nil {
		return reply{}, err
	}
	tx.Save(a[1], l.Collection)
	return message.Number(removed), nil
}

// LPos implements LPOS key element [RANK rank] [COUNT count] [MAXLEN length].
func LPos(tx *command.Tx, a args) (reply, error) {
	s, hasCount, err := parseSearch(a[2], a[3:])
	if err != nil {
		return reply{}, err
	}
	l, err := openList(tx, a[1])
	if err != nil {
		return reply{}, err
	}
	if s.count == 0 || s.count > tx.Limits().Items {
		s.count = tx.Limits().Items // enough to know that the reply is too long
	}
	found, err := s.positions(tx, l)
	if err != nil {
		return reply{}, err
	}
	positions := make([]reply, len(found))
	for i, position := range found {
		positions[i] = message.Number(position)
	}
	switch {
	case hasCount:
		return message.List(positions...), checkItems(tx, len(positions), 1)
	case len(positions) == 0:
		return reply{}, nil
	default:
		return positions[0], nil
	}
}

var errZeroRank = arg.Refuse("RANK can't be zero: use 1 to start from the first match, 2 from the second ... " +
	"or use negative to start from the end of the list")

func parseSearch(element []byte, options args) (s search, hasCount bool, err error) {
	s = search{element: element, count: 1}
	rank := 1
	for option := range slices.Chunk(options, 2) {
		switch {
		case len(option) < 2:
			err = arg.ErrSyntax
		case arg.Is(option[0], "RANK"):
			rank, err = arg.Negatable(option[1])
			if err == nil && rank == 0 {
				err = errZeroRank
			}
		case arg.Is(option[0], "COUNT"):
			hasCount = true
			s.count, err = arg.AtLeast(option[1], 0, "COUNT can't be negative")
		case arg.Is(option[0], "MAXLEN"):
			s.maxLen, err = arg.AtLeast(option[1], 0, "MAXLEN can't be negative")
		default:
			err = arg.ErrSyntax
		}
		if err != nil {
			return s, false, err
		}
	}
	if rank < 0 {
		s.start = Back
		rank = -rank
	}
	s.skip = rank - 1
	return s, hasCount, nil
}
