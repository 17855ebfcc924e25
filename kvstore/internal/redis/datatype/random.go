package datatype

import (
	"math"

	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command/arg"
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

// draw returns random elements of a collection, as s asks for them. at returns the one at a position, and its
// size in the reply. It also gets the number of all that are drawn, for [unshared].
func draw[T any](tx *command.Tx, s sample, c *collection.Collection, at func(position, count int) (element T, bytes int)) ([]T, error) {
	count := min(s.count, c.Len())
	if s.count < 0 && c.Len() > 0 {
		count = -s.count
	}
	count = max(count, 0)
	itemsEach := itemsPerElement(s.withValues)
	if err := checkItems(tx, count, itemsEach); err != nil {
		return nil, err
	}
	positions := drawPositions(tx, count, c.Len(), s.count < 0)
	elements := make([]T, count)
	size := newAnswerSize(tx, count, itemsEach)
	for i := range c.InPositionOrder(positions) {
		element, bytes := at(positions[i], count)
		if err := size.add(bytes); err != nil {
			return nil, err
		}
		elements[i] = element
	}
	return elements, nil
}

// drawPositions returns count random numbers below length. They are different, unless repeats is set.
func drawPositions(tx *command.Tx, count, length int, repeats bool) []int {
	positions := make([]int, count)
	if repeats {
		for i := range positions {
			positions[i] = tx.Random(length)
		}
		return positions
	}
	// This makes the first count steps of a Fisher-Yates shuffle of all positions. The collection may be
	// huge, so only the beginning of the shuffled array is built. Of the rest, moved has the places that a
	// swap has changed, each as the difference between its content and its index.
	for i := range positions {
		positions[i] = i
	}
	moved := map[int]int{}
	for i := range positions {
		other := i + tx.Random(length-i)
		if other < count {
			positions[i], positions[other] = positions[other], positions[i]
			continue
		}
		drawn := other + moved[other]
		moved[other] = positions[i] - other
		positions[i] = drawn
	}
	return positions
}

func itemsPerElement(withValues bool) int {
	if withValues {
		return 2
	}
	return 1
}
