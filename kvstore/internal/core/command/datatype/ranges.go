package datatype

import (
	"bytes"
	"math"
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command/arg"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file has the commands on ranges of sorted sets. Each turns its range into ranks, so it reads
// only the elements that it returns or removes.

// Order says what the ends of a range are.
type Order int

// The orders. ByLex compares members, which must all have the same score.
const (
	ByRank Order = iota
	ByScore
	ByLex
)

// ranks returns the ranks of a range in a set, without the end. from may be above to.
type ranks func(z collection.SortedSet) (from, to int)

func (o Order) parse(low, high []byte) (ranks, error) {
	if o == ByRank {
		r, err := parseIndexes(low, high)
		return func(z collection.SortedSet) (from, to int) { return r.within(z.Len()) }, err
	}
	parseEnd := parseScoreEnd
	if o == ByLex {
		parseEnd = parseLexEnd
	}
	from, err := parseEnd(low, Front)
	if err != nil {
		return nil, err
	}
	to, err := parseEnd(high, Back)
	return func(z collection.SortedSet) (int, int) { return from(z), to(z) }, err
}

// boundary returns the number of elements before an end of a range.
type boundary func(z collection.SortedSet) int

// passesEqual reports whether the elements that equal an end of a range are before its boundary.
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

func parseLexEnd(text []byte, end End) (boundary, error) {
	exclusive := bytes.HasPrefix(text, []byte("("))
	switch {
	case string(arg.BeforeNUL(text)) == "-":
		return beforeAll, nil
	case string(arg.BeforeNUL(text)) == "+":
		return collection.SortedSet.Len, nil
	case exclusive, bytes.HasPrefix(text, []byte("[")):
		return func(z collection.SortedSet) int { return z.CountBefore(text[1:], passesEqual(end, exclusive)) }, nil
	default:
		return nil, arg.Refuse("min or max not valid string range item")
	}
}

// openRange opens key min max.
func openRange(tx Tx, order Order, key, low, high []byte) (z collection.SortedSet, from, to int, err error) {
	ranksIn, err := order.parse(low, high)
	if err != nil {
		return z, 0, 0, err
	}
	z, err = openSortedSet(tx, key)
	if err != nil {
		return z, 0, 0, err
	}
	from, to = ranksIn(z)
	return z, min(from, to), to, nil
}

// ZCount implements ZCOUNT and ZLEXCOUNT key min max.
func ZCount(order Order) Command {
	return func(tx Tx, a args) (reply, error) {
		_, from, to, err := openRange(tx, order, a[1], a[2], a[3])
		return message.Number(to - from), err
	}
}

// ZRemRange implements ZREMRANGEBYRANK, ZREMRANGEBYSCORE and ZREMRANGEBYLEX key min max.
func ZRemRange(order Order) Command {
	return func(tx Tx, a args) (reply, error) {
		z, from, to, err := openRange(tx, order, a[1], a[2], a[3])
		if err != nil {
			return reply{}, err
		}
		z.RemoveRanks(from, to)
		tx.Save(a[1], z.Collection)
		return message.Number(to - from), nil
	}
}

// rangeQuery has the options of ZRANGE and its relatives.
type rangeQuery struct {
	order Order
	start End
	// fixed is set if the name of the command decides order and start, and stored if the result goes into a key.
	fixed, stored bool
	withScores    bool
	// offset and count are those of LIMIT. A negative count stands for all elements.
	offset, count int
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

// open opens key start stop [option ...], and returns the ranks of the result.
func (q *rangeQuery) open(tx Tx, a args) (z collection.SortedSet, from, to int, err error) {
	if err := q.parseOptions(a[3:]); err != nil {
		return z, 0, 0, err
	}
	low, high := a[1], a[2]
	if q.start == Back && q.order != ByRank {
		low, high = high, low
	}
	z, from, to, err = openRange(tx, q.order, a[0], low, high)
	switch {
	case err != nil:
		return z, 0, 0, err
	case q.order != ByRank:
		from, to = q.limit(from, to)
		return z, from, to, nil
	case q.start == Back:
		return z, z.Len() - to, z.Len() - from, nil
	default:
		return z, from, to, nil
	}
}

// limit returns the part of a range that LIMIT selects.
func (q *rangeQuery) limit(from, to int) (first, end int) {
	if q.offset < 0 || q.offset >= to-from {
		return 0, 0
	}
	count := to - from - q.offset
	if q.count >= 0 {
		count = min(count, q.count)
	}
	if q.start == Back {
		return to - q.offset - count, to - q.offset
	}
	return from + q.offset, from + q.offset + count
}

func (q *rangeQuery) reply(tx Tx, a args) (reply, error) {
	z, from, to, err := q.open(tx, a[1:])
	if err != nil {
		return reply{}, err
	}
	if err := checkItems(to-from, itemsPerElement(q.withScores)); err != nil {
		return reply{}, err
	}
	elements := slices.Collect(z.Range(from, to, q.start == Back))
	return scoredReply(elements, q.withScores), nil
}

// ZRange implements ZRANGE key start stop [BYSCORE|BYLEX] [REV] [LIMIT offset count] [WITHSCORES].
func ZRange(tx Tx, a args) (reply, error) { return new(rangeQuery).reply(tx, a) }

// ZRangeBy implements the older forms of ZRANGE, whose names have the order and the direction.
func ZRangeBy(order Order, start End) Command {
	return func(tx Tx, a args) (reply, error) {
		q := rangeQuery{order: order, start: start, fixed: true}
		return q.reply(tx, a)
	}
}

// ZRangeStore implements ZRANGESTORE destination source start stop [option ...].
func ZRangeStore(tx Tx, a args) (reply, error) {
	q := rangeQuery{stored: true}
	z, from, to, err := q.open(tx, a[2:])
	if err != nil {
		return reply{}, err
	}
	var elements []scored
	var room room
	for element := range z.Range(from, to, false) {
		if err := room.take(element.Member); err != nil {
			return reply{}, err
		}
		elements = append(elements, element)
	}
	return storeScored(tx, a[1], elements), nil
}
