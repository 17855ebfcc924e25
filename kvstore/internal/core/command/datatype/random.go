package datatype

import (
	"math"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command/arg"
)

// This file chooses the elements of HRANDFIELD, SRANDMEMBER, SPOP and ZRANDMEMBER.

// sample holds the options of a command that returns random elements, such as HRANDFIELD key -5
// WITHVALUES.
type sample struct {
	// count is the number of elements. As in Redis, 5 asks for up to five different ones, and -5
	// for exactly five, which may repeat.
	count int
	// withValues is set if each element comes with its value or score.
	withValues bool
}

// parseSample parses the arguments "count [option]", where option is WITHVALUES or WITHSCORES.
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

// draw returns random elements of a collection, as s asks for them. length is the number of its
// elements, and at returns the one at a position.
func draw[T any](tx Tx, s sample, length int, at func(position int) T) ([]T, error) {
	count := min(s.count, length)
	if s.count < 0 && length > 0 {
		count = -s.count
	}
	if err := checkItems(tx, count, itemsPerElement(s.withValues)); err != nil {
		return nil, err
	}
	var elements []T
	// To draw different elements, this makes the first count steps of a Fisher-Yates shuffle of all
	// positions. The collection may be huge, so the shuffled array is not built. moved has only the
	// places that a swap has changed, each as the difference between its content and its index.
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
