package datatype

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command/arg"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file has the commands for unions, intersections and differences. combination.go computes these.

func combineSets(tx *command.Tx, operation Operation, keys args) (combination, error) {
	operands, err := openOperands(tx, keys, valuetype.Set)
	return combination{operation: operation, operands: operands, aggregate: sumOfScores}, err
}

func membersOfSets(tx *command.Tx, operation Operation, keys args, r *result) ([][]byte, error) {
	c, err := combineSets(tx, operation, keys)
	if err != nil {
		return nil, err
	}
	if err := c.compute(r); err != nil {
		return nil, err
	}
	members := make([][]byte, len(r.elements))
	for i, element := range r.elements {
		members[i] = element.Member
	}
	return members, nil
}

// SCombine implements SUNION, SINTER and SDIFF key [key ...].
func SCombine(operation Operation) Command {
	return func(tx *command.Tx, a args) (reply, error) {
		members, err := membersOfSets(tx, operation, a[1:], returnedResult(tx, 1))
		sortIntegers(members)
		return valuesOf(tx, message.Set, members), err
	}
}

// SCombineStore implements SUNIONSTORE, SINTERSTORE and SDIFFSTORE destination key [key ...].
func SCombineStore(operation Operation) Command {
	return func(tx *command.Tx, a args) (reply, error) {
		members, err := membersOfSets(tx, operation, a[2:], storedResult(tx, collection.Set{}.LeastCost))
		if err != nil {
			return reply{}, err
		}
		s := collection.Set{Collection: tx.NewCollection(valuetype.Set)}
		added := countIf(s.Collection, members, s.Add)
		tx.Replace(a[1], s.Collection)
		return added, nil
	}
}

// SInterCard implements SINTERCARD numkeys key [key ...] [LIMIT limit].
func SInterCard(tx *command.Tx, a args) (reply, error) {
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
func combineSortedSets(tx *command.Tx, operation Operation, a args, countAt int) (c combination, options args, err error) {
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
	return func(tx *command.Tx, a args) (reply, error) {
		c, options, err := combineSortedSets(tx, operation, a, 1)
		if err != nil {
			return reply{}, err
		}
		withScores, err := c.parseOptions(options, false)
		if err != nil {
			return reply{}, err
		}
		r := returnedResult(tx, itemsPerElement(withScores))
		if err := c.compute(r); err != nil {
			return reply{}, err
		}
		sortByScore(r.elements)
		return scoredReply(tx, r.elements, withScores), nil
	}
}

// ZCombineStore implements ZUNIONSTORE, ZINTERSTORE and ZDIFFSTORE destination numkeys key [key ...] [option ...].
func ZCombineStore(operation Operation) Command {
	return func(tx *command.Tx, a args) (reply, error) {
		c, options, err := combineSortedSets(tx, operation, a, 2)
		if err != nil {
			return reply{}, err
		}
		if _, err := c.parseOptions(options, true); err != nil {
			return reply{}, err
		}
		r := storedResult(tx, collection.SortedSet{}.LeastCost)
		if err := c.compute(r); err != nil {
			return reply{}, err
		}
		return storeScored(tx, a[1], r.elements), nil
	}
}

// ZInterCard implements ZINTERCARD numkeys key [key ...] [LIMIT limit].
func ZInterCard(tx *command.Tx, a args) (reply, error) {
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
