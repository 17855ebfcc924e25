package datatype

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command/arg"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file has the commands that pop from the first of several lists or sorted sets.
//
// No command of this package waits. A blocking one such as BLPOP only checks that its timeout is
// valid, and replies with nil if it finds nothing, as it does inside MULTI in Redis. The waiting
// happens in package blocking, which runs the command again when one of its keys has got elements.

// End is an end of a list or a sorted set.
type End int

const (
	// Front is the left end of a list, and has the lowest scores.
	Front End = iota
	// Back is the other end.
	Back
)

// span returns the positions of the count elements at this end of a collection, or of all if it is
// shorter: from is the first, and to the one after the last. For example, Back.span(2, 5) returns 3
// and 5.
func (e End) span(count, length int) (from, to int) {
	count = min(count, length)
	if e == Front {
		return 0, count
	}
	return length - count, length
}

func (e End) opposite() End { return Back - e }

// endNames are the keywords by which a command names [Front] and [Back], such as LEFT and RIGHT.
type endNames [2]string

var (
	listEnds  = endNames{"LEFT", "RIGHT"}
	scoreEnds = endNames{"MIN", "MAX"}
)

func (names endNames) parse(word []byte) (End, error) {
	switch {
	case arg.Is(word, names[Front]):
		return Front, nil
	case arg.Is(word, names[Back]):
		return Back, nil
	default:
		return Front, arg.ErrSyntax
	}
}

// optionalCount returns the count of a command of the form "LPOP key [count]". It is 1 by default.
func optionalCount(a args) (int, error) {
	switch len(a) {
	case 2:
		return 1, nil
	case 3:
		return arg.Count(a[2])
	default:
		return 0, arg.ErrSyntax
	}
}

// popper has what differs between popping from a list and from a sorted set, so that pairs such as
// BLPOP and BZPOPMIN share their code.
type popper struct {
	kind valuetype.Type
	ends endNames
	// pop removes up to count elements from the collection of a key. It returns a reply for each.
	pop func(tx *command.Tx, key []byte, c *collection.Collection, end End, count int) ([]reply, error)
}

var (
	listPopper      = popper{kind: valuetype.List, ends: listEnds, pop: popElements}
	sortedSetPopper = popper{kind: valuetype.SortedSet, ends: scoreEnds, pop: popScoredPairs}
)

// LMPOP, BLMPOP, ZMPOP and BZMPOP have the arguments [timeout] numkeys key [key ...] end [COUNT
// count]. Only the blocking ones have the timeout, which moves numkeys from index 1 to 2.
var (
	LMPop  = listPopper.multiPop(1)
	BLMPop = listPopper.multiPop(2)
	ZMPop  = sortedSetPopper.multiPop(1)
	BZMPop = sortedSetPopper.multiPop(2)
)

// BPop implements BLPOP and BRPOP key [key ...] timeout.
func BPop(end End) Command { return listPopper.blockingPop(end) }

// BZPop implements BZPOPMIN and BZPOPMAX key [key ...] timeout.
func BZPop(end End) Command { return sortedSetPopper.blockingPop(end) }

// popFirst pops from the first key that exists.
func (p popper) popFirst(tx *command.Tx, keys args, end End, count int) (key []byte, elements []reply, err error) {
	for _, key := range keys {
		c, err := tx.Open(key, p.kind)
		if err != nil {
			return nil, nil, err
		}
		if c.Len() > 0 {
			elements, err = p.pop(tx, key, c, end, count)
			return key, elements, err
		}
	}
	return nil, nil, nil
}

func (p popper) blockingPop(end End) Command {
	return func(tx *command.Tx, a args) (reply, error) {
		last := len(a) - 1
		if err := checkTimeout(tx, a[last:]); err != nil {
			return reply{}, err
		}
		key, elements, err := p.popFirst(tx, a[1:last], end, 1)
		if len(elements) == 0 {
			return nilArray, err
		}
		if elements[0].Kind == message.Array { // a member and its score
			elements = elements[0].Items
		}
		return message.List(slices.Insert(elements, 0, message.Value(key))...), nil
	}
}

const fewKeys = "numkeys should be greater than 0"

// multiPop returns a command like LMPOP. countAt is the index of its argument numkeys.
func (p popper) multiPop(countAt int) Command {
	return func(tx *command.Tx, a args) (reply, error) {
		numKeys, err := arg.AtLeast(a[countAt], 1, fewKeys)
		if err != nil {
			return reply{}, err
		}
		rest := a[countAt+1:]
		if numKeys >= len(rest) {
			return reply{}, arg.ErrSyntax
		}
		end, count, err := p.parseOptions(rest[numKeys:])
		if err != nil {
			return reply{}, err
		}
		if err := checkTimeout(tx, a[1:countAt]); err != nil {
			return reply{}, err
		}
		key, elements, err := p.popFirst(tx, rest[:numKeys], end, count)
		if len(elements) == 0 {
			return nilArray, err
		}
		return message.List(message.Value(key), message.List(elements...)), nil
	}
}

// parseOptions parses end [COUNT count].
func (p popper) parseOptions(a args) (end End, count int, err error) {
	end, err = p.ends.parse(a[0])
	if err != nil || len(a) == 1 {
		return end, 1, err
	}
	if len(a) < 3 || !arg.Is(a[1], "COUNT") {
		return end, 0, arg.ErrSyntax
	}
	count, err = arg.AtLeast(a[2], 1, "count should be greater than 0")
	if err == nil && len(a) > 3 {
		err = arg.ErrSyntax
	}
	return end, count, err
}
