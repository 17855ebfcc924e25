package datatype

import (
	"iter"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// result collects the elements that a command such as SUNION computes, and stops the command early if they
// get too large. A result for the client must fit into a reply. One that is stored in a key, as by
// SUNIONSTORE, must fit into the writes of the request, and may take as much memory as a reply.
type result struct {
	tx       *command.Tx
	elements []scored
	size     answerSize
	// leastCost returns what a member adds to written. It is nil unless the result is stored.
	leastCost func(member []byte) int
	written   collection.Meter
}

// returnedResult returns an empty result, each of whose elements takes itemsEach items of the reply.
func returnedResult(tx *command.Tx, itemsEach int) *result {
	return &result{tx: tx, size: newAnswerSize(tx, 0, itemsEach)}
}

// storedResult returns an empty result for a set or a sorted set.
func storedResult(tx *command.Tx, leastCost func(member []byte) int) *result {
	r := returnedResult(tx, 1)
	r.leastCost = leastCost
	r.written = collection.Meter{Limit: int64(tx.Limits().Written), Guesses: tx.MayGrow()}
	return r
}

func errLargeResult(tx *command.Tx) error {
	e := api.Errorf(api.CodeTooLarge, "commands: the result would take more than %d bytes of memory: build it in parts", tx.Limits().Answer)
	return message.ExplainLimit(tx.Limits(), e, tx.Limits().Answer+1, limits.Large.Answer)
}

// expect announces that the result will have at least some elements. It returns an error if these are too many.
func (r *result) expect(count int) error {
	if err := r.checkCount(count); err != nil {
		return err
	}
	r.size.meter.Expected = count
	r.written.Expected = count
	r.elements = make([]scored, 0, count)
	return nil
}

// checkCount returns an error if a result cannot have this many elements, however small they are.
func (r *result) checkCount(count int) error {
	limits := r.tx.Limits()
	switch {
	case r.leastCost == nil:
		return checkItems(r.tx, count, r.size.itemsEach)
	case count > limits.Written/r.leastCost(nil):
		return r.tx.ErrLargeChange()
	case count > limits.Answer/itemBytes:
		return errLargeResult(r.tx)
	default:
		return nil
	}
}

// add adds an element, or returns an error if the result would become too large.
func (r *result) add(element scored) error {
	count := len(r.elements) + 1
	if err := r.checkCount(count); err != nil {
		return err
	}
	if r.leastCost != nil && !r.written.Add(r.leastCost(element.Member)) {
		return r.tx.ErrLargeChange()
	}
	if r.size.add(len(element.Member)) != nil {
		return errLargeResult(r.tx)
	}
	element.Member = unshared(element.Member, count)
	r.elements = append(r.elements, element)
	return nil
}

func (r *result) addAll(elements iter.Seq[scored]) error {
	for element := range elements {
		if err := r.add(element); err != nil {
			return err
		}
	}
	return nil
}
