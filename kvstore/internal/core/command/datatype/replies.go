package datatype

import (
	"github.com/skshohagmiah/clusterkit/internal/base/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command/arg"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file has what the replies of several types share.

// checkItems returns an error if a list with this many elements, of some items each, is too long for a reply.
func checkItems(elements, itemsEach int) error {
	const envelope = 4 // the list itself, and a key or a cursor around it
	if elements > (message.MaxItems-envelope)/itemsEach {
		return ErrManyItems
	}
	return nil
}

var nilArray = reply{Kind: message.NilArray}

func valueOrNil(value []byte, found bool) reply {
	if !found {
		return reply{}
	}
	return message.Value(value)
}

func valuesOf(kind message.Kind, values [][]byte) reply {
	items := make([]reply, len(values))
	for i, value := range values {
		items[i] = message.Value(value)
	}
	return reply{Kind: kind, Items: items}
}

// Length implements HLEN, LLEN, SCARD, ZCARD and XLEN.
func Length(kind valuetype.Type) Command {
	return func(tx Tx, a args) (reply, error) {
		c, err := tx.Open(a[1], kind)
		if err != nil {
			return reply{}, err
		}
		return message.Number(c.Len()), nil
	}
}

// countIf returns for how many arguments a function returns true. It calls it for all of them.
func countIf(arguments args, f func([]byte) bool) reply {
	count := 0
	for _, argument := range arguments {
		if f(argument) {
			count++
		}
	}
	return message.Number(count)
}

// indexes is a range with inclusive ends, in which negative numbers count from the end.
type indexes struct{ first, last int }

func parseIndexes(first, last []byte) (r indexes, err error) {
	r.first, err = arg.Int(first)
	if err != nil {
		return r, err
	}
	r.last, err = arg.Int(last)
	return r, err
}

// within returns the positions of the range in a collection, without the end.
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
