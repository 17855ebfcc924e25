package datatype

import (
	"bytes"
	"iter"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file stops a command whose reply gets too large while it reads. The request checks the size of each
// reply too, but only afterwards, when an LRANGE may have gigabytes in memory.

// itemBytes is what an item of a reply counts beyond its value.
var itemBytes = message.Size(reply{})

// checkItems returns an error if a reply with this many elements would exceed the limits, however small
// they are. itemsEach is the number of items that one element takes: for HGETALL it is 2, a field and its
// value.
func checkItems(tx *command.Tx, elements, itemsEach int) error {
	const envelope = 4 // the list itself, and a key or a cursor around it
	limit := tx.Limits()
	switch {
	case elements > (limit.Items-envelope)/itemsEach:
		return tx.ErrManyItems()
	case elements*itemsEach*itemBytes > limit.Answer:
		return errLargeAnswer(tx)
	default:
		return nil
	}
}

func errLargeAnswer(tx *command.Tx) error {
	e := api.Errorf(api.CodeTooLarge, "commands: the answer would have more than %d bytes: "+
		"read the collection in parts, by ranges or with a scan", tx.Limits().Answer)
	return message.ExplainLimit(tx.Limits(), e, tx.Limits().Answer+1, limits.Large.Answer)
}

// answerSize counts the elements that a command gathers for its reply.
type answerSize struct {
	tx        *command.Tx
	itemsEach int
	meter     collection.Meter
}

// newAnswerSize returns the count for a reply that will have at least some elements, each with itemsEach items.
func newAnswerSize(tx *command.Tx, elements, itemsEach int) answerSize {
	meter := collection.Meter{Limit: int64(tx.Limits().Answer), Expected: elements, Guesses: tx.MayGrow()}
	return answerSize{tx: tx, itemsEach: itemsEach, meter: meter}
}

// add counts an element whose items have some bytes together. It returns an error if the reply is too large.
func (s *answerSize) add(bytes int) error {
	if !s.meter.Add(bytes + s.itemsEach*itemBytes) {
		return errLargeAnswer(s.tx)
	}
	return nil
}

// gather returns the count elements of a sequence, or an error if they are too many or too large for a
// reply. In that, each takes itemsEach items, and bytesOf returns their size.
func gather[T any](tx *command.Tx, all iter.Seq[T], count, itemsEach int, bytesOf func(T) int) ([]T, error) {
	if err := checkItems(tx, count, itemsEach); err != nil {
		return nil, err
	}
	size := newAnswerSize(tx, count, itemsEach)
	elements := make([]T, 0, count)
	for element := range all {
		if err := size.add(bytesOf(element)); err != nil {
			return nil, err
		}
		elements = append(elements, element)
	}
	return elements, nil
}

// manyScattered is the number of elements from which [unshared] copies them.
const manyScattered = 1024

// unshared returns the bytes of one of count elements that a command picks from all over a collection. They
// share the memory of their page, and so keep all of it alive. If there are many, it returns a copy.
func unshared(b []byte, count int) []byte {
	const pageBytes = 512 // a larger element has its page to itself
	if count < manyScattered || len(b) > pageBytes {
		return b
	}
	return bytes.Clone(b)
}
