package datatype

import (
	"cmp"
	"iter"
	"math"
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file computes unions, intersections and differences, of sets and of sorted sets. algebra.go has
// their commands.

// Operation combines several sets.
type Operation int

// The operations. A difference has the members of the first set that no other has.
const (
	Union Operation = iota
	Intersection
	Difference
)

// operand is one input of a union, an intersection or a difference, with its factor from the option
// WEIGHTS. It is a set or a sorted set. The members of a set count as having the score 1.
type operand struct {
	*collection.Collection
	weight float64
}

// all yields the elements in the order of their hashes, which is the same in all operands.
func (o operand) all() iter.Seq[scored] {
	if o.Type() == valuetype.SortedSet {
		return collection.SortedSet{Collection: o.Collection}.All()
	}
	return func(yield func(scored) bool) {
		for member := range (collection.Set{Collection: o.Collection}).All() {
			if !yield(scored{Member: member, Score: 1}) {
				return
			}
		}
	}
}

func (o operand) score(member []byte) (score float64, found bool) {
	if o.Type() == valuetype.SortedSet {
		return collection.SortedSet{Collection: o.Collection}.Score(member)
	}
	return 1, collection.Set{Collection: o.Collection}.Has(member)
}

// weigh multiplies a score by the operand's weight. The conversion to float64 forces the product to
// be rounded. Without it, the compiler may fuse it with a later addition, and the last digit could
// differ from that in Redis.
func (o operand) weigh(score float64) float64 { return float64(o.weight * score) }

// openOperands opens the keys as sets or as sorted sets, according to kind. Where sorted sets are
// wanted, a key may also hold a plain set, as Redis allows in ZUNION.
func openOperands(tx *command.Tx, keys args, kind valuetype.Type) ([]operand, error) {
	operands := make([]operand, len(keys))
	opened := map[string]*collection.Collection{} // a key may be named many times
	for i, key := range keys {
		if c := opened[string(key)]; c != nil {
			operands[i] = operand{Collection: c, weight: 1}
			continue
		}
		wanted := kind
		if actual, _ := tx.Type(key); actual == valuetype.Set {
			wanted = actual
		}
		c, err := tx.Open(key, wanted)
		if err != nil {
			return nil, err
		}
		opened[string(key)] = c
		operands[i] = operand{Collection: c, weight: 1}
	}
	return operands, nil
}

// aggregate combines the scores that a member has in two operands.
type aggregate func(total, score float64) float64

func sumOfScores(total, score float64) float64 { return zeroIfNaN(total + score) }

// lowerScore and higherScore implement AGGREGATE MIN and MAX. A score can be NaN, as the product of
// an infinite score and the weight 0. Redis ignores it, whereas Go's min and max would return it.

func lowerScore(total, score float64) float64 {
	if score < total {
		return score
	}
	return total
}

func higherScore(total, score float64) float64 {
	if score > total {
		return score
	}
	return total
}

func zeroIfNaN(f float64) float64 {
	if math.IsNaN(f) {
		return 0
	}
	return f
}

// combination is an operation with its operands.
type combination struct {
	operation Operation
	operands  []operand
	aggregate aggregate
}

// compute adds the elements of the union, the intersection or the difference to a result, in any order.
// It stops with an error as soon as they exceed the limits.
func (c combination) compute(r *result) error {
	switch c.operation {
	case Union:
		return c.union(r)
	case Intersection:
		return r.addAll(c.intersection(0))
	default:
		return c.difference(r)
	}
}

// sortByLength puts the smallest operand first. Redis adds scores in that order, which decides how they are rounded.
func (c combination) sortByLength() {
	slices.SortStableFunc(c.operands, func(a, b operand) int { return cmp.Compare(a.Len(), b.Len()) })
}

func (c combination) union(r *result) error {
	c.sortByLength()
	last := len(c.operands) - 1
	if err := r.expect(c.operands[last].Len()); err != nil {
		return err
	}
	// places has the index in the result of each member that a later operand may have too.
	places := map[string]int{}
	for i, o := range c.operands {
		for element := range o.all() {
			element.Score = zeroIfNaN(o.weigh(element.Score))
			if place, seen := places[string(element.Member)]; seen {
				r.elements[place].Score = c.aggregate(r.elements[place].Score, element.Score)
				continue
			}
			if err := r.add(element); err != nil {
				return err
			}
			if i < last {
				places[string(element.Member)] = len(r.elements) - 1
			}
		}
	}
	return nil
}

// intersection reads the smallest operand, and looks its members up in the others. wanted is the number
// of elements after which the caller stops, or 0.
func (c combination) intersection(wanted int) iter.Seq[scored] {
	c.sortByLength()
	smallest := c.operands[0]
	return func(yield func(scored) bool) {
		for batch := range smallest.batches(wanted) {
			for i := range batch {
				batch[i].Score = zeroIfNaN(smallest.weigh(batch[i].Score))
			}
			for _, other := range c.operands[1:] {
				batch = other.filter(batch, func(element *scored, score float64, found bool) bool {
					element.Score = c.aggregate(element.Score, other.weigh(score))
					return found
				})
			}
			for _, element := range batch {
				if !yield(element) {
					return
				}
			}
		}
	}
}

// difference adds the members of the first operand that no other one has. It first collects the
// members of all much smaller operands in one map. Each member then costs one lookup there and one in each
// large operand, however many small ones there are.
func (c combination) difference(r *result) error {
	first := c.operands[0]
	atLeast := first.Len()
	for _, other := range c.operands[1:] {
		atLeast = max(0, atLeast-other.Len())
	}
	if err := r.expect(atLeast); err != nil {
		return err
	}
	excluded, large, err := c.excluded(r.tx)
	if err != nil {
		return err
	}
	for batch := range first.batches(0) {
		batch = slices.DeleteFunc(batch, func(element scored) bool { return excluded[string(element.Member)] })
		for _, other := range large {
			batch = other.filter(batch, func(_ *scored, _ float64, found bool) bool { return !found })
		}
		if err := r.addAll(slices.Values(batch)); err != nil {
			return err
		}
	}
	return nil
}

// excluded returns the members of the small operands of a difference, and the other operands. The members
// count against the limit for replies, because they take as much memory.
func (c combination) excluded(tx *command.Tx) (members map[string]bool, large []operand, err error) {
	const muchSmaller = 16
	first := c.operands[0].Len()
	smallUpTo := max(min(first, smallLength), first/muchSmaller)
	members = map[string]bool{}
	size := newAnswerSize(tx, 0, 1)
	for _, other := range c.operands[1:] {
		if other.Len() > smallUpTo {
			large = append(large, other)
			continue
		}
		for element := range other.all() {
			if members[string(element.Member)] {
				continue
			}
			if size.add(len(element.Member)) != nil {
				return nil, nil, errLargeResult(tx)
			}
			members[string(element.Member)] = true
		}
	}
	return members, large, nil
}

// A batch of an operand ends after batchElements, or with the element that makes it reach batchBytes.
const (
	batchElements = 512
	batchBytes    = 1 << 20
)

// batches yields the elements in batches, each of which is valid until the next. If first is not 0, the
// first batch has at most that many, and each later one at most twice as many as the one before.
func (o operand) batches(first int) iter.Seq[[]scored] {
	return func(yield func([]scored) bool) {
		length := min(cmp.Or(first, batchElements), batchElements)
		var batch []scored
		bytes := 0
		for element := range o.all() {
			batch = append(batch, element)
			bytes += len(element.Member)
			if len(batch) < length && bytes < batchBytes {
				continue
			}
			if !yield(batch) {
				return
			}
			batch = batch[:0]
			bytes = 0
			length = min(2*length, batchElements)
		}
		yield(batch)
	}
}

// filter looks the members of a batch up in the operand, and returns the elements for which keeps returns
// true. It reuses the memory of the batch.
func (o operand) filter(batch []scored, keeps func(element *scored, score float64, found bool) bool) []scored {
	var isKept [batchElements]bool
	for i := range o.InNameOrder(len(batch), func(i int) []byte { return batch[i].Member }) {
		score, found := o.score(batch[i].Member)
		isKept[i] = keeps(&batch[i], score, found)
	}
	kept := batch[:0]
	for i, element := range batch {
		if isKept[i] {
			kept = append(kept, element)
		}
	}
	return kept
}

// cardinality replies with the number of members in the intersection. It stops counting at limit,
// unless that is 0.
func (c combination) cardinality(limit int) reply {
	count := 0
	for range c.intersection(limit) {
		count++
		if count == limit {
			break
		}
	}
	return message.Number(count)
}
