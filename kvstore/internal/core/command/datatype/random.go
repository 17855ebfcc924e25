package datatype

import (
	"math"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command/arg"
)

// This file chooses the elements of HRANDFIELD, SRANDMEMBER, SPOP and ZRANDMEMBER.

// sample says which random elements a command wants.
type sample struct {
	// count is negative if elements may repeat.
	count int
	// withValues is set if each element comes with its value or score.
	withValues bool
}

// parseSample parses count [option].
func parseSample(a args, option string) (s sample, err error) {
	s.count, err = arg.Negatable(a[0])
	s.withValues = len(a) == 2
	switch {
	case err != nil:
		return s, err
	case len(a) > 2, s.withValues && !arg.Is(a[1], option):
		return s, arg.ErrSyntax
	case s.withValues && max(s.count, -s.count) > math.MaxInt/2:
		return s, arg.Refuse("value is out of range")
	default:
		return s, nil
	}
}

// draw returns the sample of a collection, given its length and the element at each position.
func draw[T any](tx Tx, s sample, length int, at func(position int) T) ([]T, error) {
	count := min(s.count, length)
	if s.count < 0 && length > 0 {
		count = -s.count
	}
	if err := checkItems(count, itemsPerElement(s.withValues)); err != nil {
		return nil, err
	}
	var elements []T
	// moved has the positions that a shuffle has changed, of which only the first steps are made.
	moved := map[int]int{}
	positionAt := func(i int) int { return i + moved[i] }
	for i := range count {
		if s.count < 0 {
			elements = append(elements, at(tx.Random(length)))
			continue
		}
		other := i + tx.Random(length-i)
		elements = append(elements, at(positionAt(other)))
		moved[other] = positionAt(i) - other
	}
	return elements, nil
}

func itemsPerElement(withValues bool) int {
	if withValues {
		return 2
	}
	return 1
}
