package datatype

import (
	"bytes"
	"math"

	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command/arg"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file has the commands on ranges of sorted sets. Each first turns its range of scores or
// members into a [selection] of ranks, which takes two lookups. It then reads only the elements
// that it returns or removes. The exception is a range of members in a set whose scores differ: see
// [lexRange].

// Order says whether the min and max of a range in a sorted set are ranks, scores or members.
type Order int

// The orders. ByLex compares the bytes of members.
const (
	ByRank Order = iota
	ByScore
	ByLex
)

// selector is a parsed range, such as the scores from 1 to 5. It returns the elements of a set that
// are in that range, narrowed by the options REV and LIMIT in w.
type selector func(z collection.SortedSet, w window) selection

func (o Order) parse(low, high []byte) (selector, error) {
	switch o {
	case ByRank:
		return parseRankRange(low, high)
	case ByScore:
		return parseScoreRange(low, high)
	default:
		return parseLexRange(low, high)
	}
}

// parseRankRange parses the start and stop of ZRANGE. They count from the lowest score, or with REV
// from the highest.
func parseRankRange(low, high []byte) (selector, error) {
	r, err := parseIndexes(low, high)
	return func(z collection.SortedSet, w window) selection {
		from, to := r.within(z.Len())
		return selectFrom(z, w.start, min(from, to), to)
	}, err
}

func parseScoreRange(low, high []byte) (selector, error) {
	from, err := parseScoreEnd(low, Front)
	if err != nil {
		return nil, err
	}
	to, err := parseScoreEnd(high, Back)
	return func(z collection.SortedSet, w window) selection { return w.of(z, from(z), to(z)) }, err
}

// boundary is the parsed min or max of a range of scores. It returns the number of elements in a
// set that come before that point.
type boundary func(z collection.SortedSet) int

// passesEqual reports whether the elements that equal the min or max of a range come before its
// [boundary]. end is [Front] for the min, and [Back] for the max. That is so for an exclusive min,
// such as "(5", because the range begins after the elements with the score 5. It is also so for an
// inclusive max, because the range ends after them.
func passesEqual(end End, exclusive bool) bool { return exclusive == (end == Front) }

func parseScoreEnd(text []byte, end End) (boundary, error) {
	number, exclusive := bytes.CutPrefix(text, []byte("("))
	score, ok := arg.Bound(number)
	if !ok {
		return nil, arg.Refuse("min or max is not a float")
	}
	if score == math.Inf(-1) && !passesEqual(end, exclusive) {
		return beforeAll, nil
	}
	return func(z collection.SortedSet) int { return z.CountBelow(score, passesEqual(end, exclusive)) }, nil
}

func beforeAll(collection.SortedSet) int { return 0 }

// openRange opens the sorted set of a key, and selects its elements from low to high, which are the
// command's arguments min and max.
func openRange(tx *command.Tx, order Order, w window, key, low, high []byte) (selection, error) {
	selectIn, err := order.parse(low, high)
	if err != nil {
		return selection{}, err
	}
	z, err := openSortedSet(tx, key)
	if err != nil {
		return selection{}, err
	}
	return selectIn(z, w), nil
}

// ZCount implements ZCOUNT and ZLEXCOUNT key min max.
func ZCount(order Order) Command {
	return func(tx *command.Tx, a args) (reply, error) {
		selected, err := openRange(tx, order, wholeRange, a[1], a[2], a[3])
		return message.Number(selected.len()), err
	}
}

// ZRemRange implements ZREMRANGEBYRANK, ZREMRANGEBYSCORE and ZREMRANGEBYLEX key min max.
func ZRemRange(order Order) Command {
	return func(tx *command.Tx, a args) (reply, error) {
		selected, err := openRange(tx, order, wholeRange, a[1], a[2], a[3])
		if err != nil {
			return reply{}, err
		}
		selected.remove()
		tx.Save(a[1], selected.set.Collection)
		return message.Number(selected.len()), nil
	}
}

// rangeQuery has the options of ZRANGE and its relatives.
type rangeQuery struct {
	order Order
	window
	// fixed is set if the name of the command decides the order and the direction, as in
	// ZREVRANGEBYSCORE. The options BYSCORE, BYLEX and REV are then invalid. stored is set for
	// ZRANGESTORE, which has no WITHSCORES.
	fixed, stored bool
	withScores    bool
}

func (q *rangeQuery) parseOptions(options args) (err error) {
	q.count = -1
	for ; len(options) > 0; options = options[1:] {
		switch word := options[0]; {
		case !q.stored && arg.Is(word, "WITHSCORES"):
			q.withScores = true
		case len(options) > 2 && arg.Is(word, "LIMIT"):
			limit, err := parseIndexes(options[1], options[2])
			if err != nil {
				return err
			}
			q.offset = limit.first
			q.count = limit.last
			options = options[2:]
		case !q.fixed && q.start == Front && arg.Is(word, "REV"):
			q.start = Back
		case !q.fixed && q.order == ByRank && arg.Is(word, "BYSCORE"):
			q.order = ByScore
		case !q.fixed && q.order == ByRank && arg.Is(word, "BYLEX"):
			q.order = ByLex
		default:
			return arg.ErrSyntax
		}
	}
	switch {
	case q.count != -1 && q.order == ByRank:
		return arg.Refuse("syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX")
	case q.withScores && q.order == ByLex:
		return arg.Refuse("syntax error, WITHSCORES not supported in combination with BYLEX")
	default:
		return nil
	}
}

// open parses the arguments "key start stop [option ...]", and selects these elements of the key's
// sorted set.
func (q *rangeQuery) open(tx *command.Tx, a args) (selection, error) {
	if err := q.parseOptions(a[3:]); err != nil {
		return selection{}, err
	}
	low, high := a[1], a[2]
	if q.start == Back && q.order != ByRank {
		low, high = high, low
	}
	return openRange(tx, q.order, q.window, a[0], low, high)
}

func (q *rangeQuery) reply(tx *command.Tx, a args) (reply, error) {
	selected, err := q.open(tx, a[1:])
	if err != nil {
		return reply{}, err
	}
	elements, err := gather(tx, selected.elements(q.start), selected.len(), itemsPerElement(q.withScores), memberBytes)
	return scoredReply(tx, elements, q.withScores), err
}

// ZRange implements ZRANGE key start stop [BYSCORE|BYLEX] [REV] [LIMIT offset count] [WITHSCORES].
func ZRange(tx *command.Tx, a args) (reply, error) { return new(rangeQuery).reply(tx, a) }

// ZRangeBy implements the older forms of ZRANGE, whose names have the order and the direction.
func ZRangeBy(order Order, start End) Command {
	return func(tx *command.Tx, a args) (reply, error) {
		q := rangeQuery{order: order, window: window{start: start}, fixed: true}
		return q.reply(tx, a)
	}
}

// ZRangeStore implements ZRANGESTORE destination source start stop [option ...].
func ZRangeStore(tx *command.Tx, a args) (reply, error) {
	q := rangeQuery{stored: true}
	selected, err := q.open(tx, a[2:])
	if err != nil {
		return reply{}, err
	}
	r := storedResult(tx, collection.SortedSet{}.LeastCost)
	if err := r.expect(selected.len()); err != nil {
		return reply{}, err
	}
	for element := range selected.elements(Front) {
		if err := r.add(element); err != nil {
			return reply{}, err
		}
	}
	return storeScored(tx, a[1], r.elements), nil
}
