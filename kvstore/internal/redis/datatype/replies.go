package datatype

import (
	"iter"
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command/arg"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file has what the replies of several types share.

var nilArray = reply{Kind: message.NilArray}

func valueOrNil(value []byte, found bool) reply {
	if !found {
		return reply{}
	}
	return message.Value(value)
}

func valuesOf(tx *command.Tx, kind message.Kind, values [][]byte) reply {
	items := tx.Items(len(values))
	for i, value := range values {
		items[i] = message.Value(value)
	}
	return reply{Kind: kind, Items: items}
}

// numberTexts is the memory for the scores or IDs of a reply, which would otherwise take an allocation each.
type numberTexts struct{ free []byte }

// room returns an empty slice to which the caller appends one text, and which it then passes to keep.
func (t *numberTexts) room() []byte {
	const longestText = 41 // a stream's ID with two numbers of 20 digits
	if cap(t.free) < longestText {
		t.free = make([]byte, 0, 256)
	}
	return t.free
}

// keep returns the text, and protects it from the next one.
func (t *numberTexts) keep(text []byte) []byte {
	t.free = text[len(text):]
	return slices.Clip(text)
}

// Length implements HLEN, LLEN, SCARD, ZCARD and XLEN.
func Length(kind valuetype.Type) Command {
	return func(tx *command.Tx, a args) (reply, error) {
		c, err := tx.Open(a[1], kind)
		if err != nil {
			return reply{}, err
		}
		return message.Number(c.Len()), nil
	}
}

// countIf calls f for each of some fields or members of a collection, and replies with the number of calls
// that have returned true. For example, SADD passes the function that adds a member and reports whether it
// was new.
func countIf(c *collection.Collection, names args, f func([]byte) bool) reply {
	count := 0
	for i := range inOrder(c, names) {
		if f(names[i]) {
			count++
		}
	}
	return message.Number(count)
}

// inOrder yields the indexes of some fields or members: see [collection.Collection.InNameOrder].
func inOrder(c *collection.Collection, names args) iter.Seq[int] {
	return c.InNameOrder(len(names), func(i int) []byte { return names[i] })
}

// indexes is a range as LRANGE takes it. Both ends are included, and negative numbers count from
// the end, so 0 to -1 is everything.
type indexes struct{ first, last int }

func parseIndexes(first, last []byte) (r indexes, err error) {
	r.first, err = arg.Int(first)
	if err != nil {
		return r, err
	}
	r.last, err = arg.Int(last)
	return r, err
}

// within returns the positions that the range covers in a collection of this length: from is the
// first, and to the one after the last. For example, 1 to -1 in a list of five gives 1 and 5.
func (r indexes) within(length int) (from, to int) {
	if r.first < 0 {
		r.first = max(0, r.first+length)
	}
	if r.last < 0 {
		r.last += length
	}
	if r.first > r.last || r.first >= length {
		return 0, 0
	}
	return r.first, min(r.last, length-1) + 1
}
