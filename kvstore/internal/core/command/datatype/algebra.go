package datatype

import (
	"cmp"
	"iter"
	"math"
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/base/valuetype"
	"github.com/skshohagmiah/clusterkit/internal/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command/arg"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file computes unions, intersections and differences, of sets and of sorted sets.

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

func (o operand) all() iter.Seq[scored] {
	if o.Type() == valuetype.SortedSet {
		return collection.SortedSet{Collection: o.Collection}.Range(0, o.Len(), false)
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
func openOperands(tx Tx, keys args, kind valuetype.Type) ([]operand, error) {
	operands := make([]operand, len(keys))
	for i, key := range keys {
		wanted := kind
		if actual, _ := tx.Type(key); actual == valuetype.Set {
			wanted = actual
		}
		c, err := tx.Open(key, wanted)
		if err != nil {
			return nil, err
		}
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

// result computes the union, the intersection or the difference, and returns its elements in any
// order. It stops with an error as soon as they exceed the limit.
func (c combination) result(limit resultLimit) ([]scored, error) {
	if c.operation == Union {
		return c.union(limit)
	}
	elements := c.intersection
	if c.operation == Difference {
		elements = c.difference
	}
	var result []scored
	for element := range elements {
		if err := limit.take(element.Member); err != nil {
			return nil, err
		}
		result = append(result, element)
	}
	return result, nil
}

// sortByLength puts the smallest operand first. Redis adds scores in that order, which decides how they are rounded.
func (c combination) sortByLength() {
	slices.SortStableFunc(c.operands, func(a, b operand) int { return cmp.Compare(a.Len(), b.Len()) })
}

func (c combination) union(limit resultLimit) (result []scored, err error) {
	c.sortByLength()
	places := map[string]int{}
	for _, o := range c.operands {
		for element := range o.all() {
			element.Score = zeroIfNaN(o.weigh(element.Score))
			if i, seen := places[string(element.Member)]; seen {
				result[i].Score = c.aggregate(result[i].Score, element.Score)
				continue
			}
			if err := limit.take(element.Member); err != nil {
				return nil, err
			}
			places[string(element.Member)] = len(result)
			result = append(result, element)
		}
	}
	return result, nil
}

// intersection reads the smallest operand, and looks its members up in the others.
func (c combination) intersection(yield func(scored) bool) {
	c.sortByLength()
	smallest := c.operands[0]
	for element := range smallest.all() {
		element.Score = zeroIfNaN(smallest.weigh(element.Score))
		inAll := true
		for _, other := range c.operands[1:] {
			score, found := other.score(element.Member)
			if !found {
				inAll = false
				break
			}
			element.Score = c.aggregate(element.Score, other.weigh(score))
		}
		if inAll && !yield(element) {
			return
		}
	}
}

// difference yields the members of the first operand that no other one has. It first collects the
// members of all small operands in one map. Each member then costs one lookup there and one in each
// large operand, however many small ones there are.
func (c combination) difference(yield func(scored) bool) {
	first := c.operands[0]
	excluded := map[string]bool{}
	var large []operand
	for _, other := range c.operands[1:] {
		if other.Len() > min(first.Len(), smallLength) {
			large = append(large, other)
			continue
		}
		for element := range other.all() {
			excluded[string(element.Member)] = true
		}
	}
	for element := range first.all() {
		has := func(other operand) bool {
			_, found := other.score(element.Member)
			return found
		}
		if excluded[string(element.Member)] || slices.ContainsFunc(large, has) {
			continue
		}
		if !yield(element) {
			return
		}
	}
}

// cardinality replies with the number of members in the intersection. It stops counting at limit,
// unless that is 0.
func (c combination) cardinality(limit int) reply {
	count := 0
	for range c.intersection {
		count++
		if count == limit {
			break
		}
	}
	return message.Number(count)
}

// resultLimit counts the elements of a result while it is computed, so that a command stops early
// if the result gets too large. A result for the client must fit into one reply, and one that is
// stored in a key, as by SUNIONSTORE, into one log entry.
type resultLimit struct {
	// itemsEach is the number of items that an element has in the reply, or 0 if the result is stored.
	itemsEach int
	tx        Tx
	// elements and bytes count the result so far.
	elements, bytes int
}

const (
	// A result is refused early if its members, each with storedOverhead more bytes, exceed
	// maxStoredBytes. Both numbers are generous, so that this never refuses a result that would fit
	// into a log entry. The exact check comes when the entry is built.
	maxStoredBytes = 2 << 20
	storedOverhead = 8
)

var errLargeResult = api.Errorf(api.CodeTooLarge, "commands: the result would have more than %d bytes: build it in parts", maxStoredBytes)

// take counts a member, and returns an error if the result has become too large.
func (r *resultLimit) take(member []byte) error {
	r.elements++
	r.bytes += len(member) + storedOverhead
	switch {
	case r.itemsEach > 0:
		return checkItems(r.tx, r.elements, r.itemsEach)
	case r.bytes > maxStoredBytes:
		return errLargeResult
	default:
		return nil
	}
}

func combineSets(tx Tx, operation Operation, keys args) (combination, error) {
	operands, err := openOperands(tx, keys, valuetype.Set)
	return combination{operation: operation, operands: operands, aggregate: sumOfScores}, err
}

func membersOfSets(tx Tx, operation Operation, keys args, limit resultLimit) ([][]byte, error) {
	c, err := combineSets(tx, operation, keys)
	if err != nil {
		return nil, err
	}
	elements, err := c.result(limit)
	members := make([][]byte, len(elements))
	for i, element := range elements {
		members[i] = element.Member
	}
	return members, err
}

// SCombine implements SUNION, SINTER and SDIFF key [key ...].
func SCombine(operation Operation) Command {
	return func(tx Tx, a args) (reply, error) {
		members, err := membersOfSets(tx, operation, a[1:], resultLimit{tx: tx, itemsEach: 1})
		sortIntegers(members)
		return valuesOf(message.Set, members), err
	}
}

// SCombineStore implements SUNIONSTORE, SINTERSTORE and SDIFFSTORE destination key [key ...].
func SCombineStore(operation Operation) Command {
	return func(tx Tx, a args) (reply, error) {
		members, err := membersOfSets(tx, operation, a[2:], resultLimit{tx: tx})
		if err != nil {
			return reply{}, err
		}
		s := collection.Set{Collection: collection.New(valuetype.Set)}
		added := countIf(members, s.Add)
		tx.Replace(a[1], s.Collection)
		return added, nil
	}
}

// SInterCard implements SINTERCARD numkeys key [key ...] [LIMIT limit].
func SInterCard(tx Tx, a args) (reply, error) {
	numKeys, err := arg.AtLeast(a[1], 1, fewKeys)
	if err != nil {
		return reply{}, err
	}
	rest := a[2:]
	if numKeys > len(rest) {
		return reply{}, arg.Refuse("Number of keys can't be greater than number of args")
	}
	limit, err := parseLimit(rest[numKeys:])
	if err != nil {
		return reply{}, err
	}
	c, err := combineSets(tx, Intersection, rest[:numKeys])
	if err != nil {
		return reply{}, err
	}
	return c.cardinality(limit), nil
}

// parseLimit parses [LIMIT limit].
func parseLimit(options args) (limit int, err error) {
	for option := range slices.Chunk(options, 2) {
		if len(option) < 2 || !arg.Is(option[0], "LIMIT") {
			return 0, arg.ErrSyntax
		}
		limit, err = arg.AtLeast(option[1], 0, "LIMIT can't be negative")
		if err != nil {
			return 0, err
		}
	}
	return limit, nil
}

// combineSortedSets parses the arguments "numkeys key [key ...]", which begin at the index countAt,
// and opens these keys. It also returns the arguments after them.
func combineSortedSets(tx Tx, operation Operation, a args, countAt int) (c combination, options args, err error) {
	numKeys, err := arg.Int(a[countAt])
	rest := a[countAt+1:]
	switch {
	case err != nil:
		return c, nil, err
	case numKeys < 1:
		return c, nil, arg.Refuse("at least 1 input key is needed for '%s' command", nameOf(a))
	case numKeys > len(rest):
		return c, nil, arg.ErrSyntax
	}
	operands, err := openOperands(tx, rest[:numKeys], valuetype.SortedSet)
	return combination{operation: operation, operands: operands, aggregate: sumOfScores}, rest[numKeys:], err
}

// parseOptions parses [WEIGHTS weight ...] [AGGREGATE SUM|MIN|MAX], and [WITHSCORES] unless the result is stored.
func (c *combination) parseOptions(options args, stored bool) (withScores bool, err error) {
	weighs := c.operation != Difference
	for len(options) > 0 && err == nil {
		word := options[0]
		options = options[1:]
		switch {
		case weighs && len(options) >= len(c.operands) && arg.Is(word, "WEIGHTS"):
			err = c.parseWeights(options)
			options = options[len(c.operands):]
		case weighs && len(options) > 0 && arg.Is(word, "AGGREGATE"):
			c.aggregate, err = parseAggregate(options[0])
			options = options[1:]
		case !stored && arg.Is(word, "WITHSCORES"):
			withScores = true
		default:
			err = arg.ErrSyntax
		}
	}
	return withScores, err
}

func (c *combination) parseWeights(weights args) error {
	for i := range c.operands {
		weight, err := arg.Double(weights[i])
		if err != nil {
			return arg.Refuse("weight value is not a float")
		}
		c.operands[i].weight = weight
	}
	return nil
}

func parseAggregate(word []byte) (aggregate, error) {
	switch {
	case arg.Is(word, "SUM"):
		return sumOfScores, nil
	case arg.Is(word, "MIN"):
		return lowerScore, nil
	case arg.Is(word, "MAX"):
		return higherScore, nil
	default:
		return nil, arg.ErrSyntax
	}
}

// ZCombine implements ZUNION, ZINTER and ZDIFF numkeys key [key ...] [option ...].
func ZCombine(operation Operation) Command {
	return func(tx Tx, a args) (reply, error) {
		c, options, err := combineSortedSets(tx, operation, a, 1)
		if err != nil {
			return reply{}, err
		}
		withScores, err := c.parseOptions(options, false)
		if err != nil {
			return reply{}, err
		}
		elements, err := c.result(resultLimit{tx: tx, itemsEach: itemsPerElement(withScores)})
		sortByScore(elements)
		return scoredReply(elements, withScores), err
	}
}

// ZCombineStore implements ZUNIONSTORE, ZINTERSTORE and ZDIFFSTORE destination numkeys key [key ...] [option ...].
func ZCombineStore(operation Operation) Command {
	return func(tx Tx, a args) (reply, error) {
		c, options, err := combineSortedSets(tx, operation, a, 2)
		if err != nil {
			return reply{}, err
		}
		if _, err := c.parseOptions(options, true); err != nil {
			return reply{}, err
		}
		elements, err := c.result(resultLimit{tx: tx})
		if err != nil {
			return reply{}, err
		}
		return storeScored(tx, a[1], elements), nil
	}
}

// ZInterCard implements ZINTERCARD numkeys key [key ...] [LIMIT limit].
func ZInterCard(tx Tx, a args) (reply, error) {
	c, options, err := combineSortedSets(tx, Intersection, a, 1)
	if err != nil {
		return reply{}, err
	}
	limit, err := parseLimit(options)
	if err != nil {
		return reply{}, err
	}
	return c.cardinality(limit), nil
}
