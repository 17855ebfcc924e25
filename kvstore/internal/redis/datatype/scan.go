package datatype

import (
	"strconv"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command/arg"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file has what HSCAN, SSCAN and ZSCAN share.

const (
	defaultScanCount = 10
	// maxScanCount caps the option COUNT, so that a scan stays a small request. An
	// element can take two items, and a call can return more elements than COUNT: the cursor is a
	// hash, so elements with the same hash must come in the same call.
	maxScanCount = 8192
	// smallLength is the size up to which a collection counts as small. Redis keeps small
	// collections in a compact form, which a scan returns in one call and in a predictable order.
	// Programs rely on that, so this store does the same.
	smallLength = 512
)

var errLongPattern = api.Errorf(api.CodeTooLarge, "pattern: it is too long for elements of this size: use a shorter one")

// scanner has what differs between HSCAN, SSCAN and ZSCAN. T is the type of one element.
type scanner[T any] struct {
	kind valuetype.Type
	// batch returns about count elements from a cursor on, and the next cursor, which is 0 at the
	// end.
	batch func(c *collection.Collection, cursor uint64, count int) ([]T, uint64)
	// sort gives all elements of a small collection the order that they have in Redis.
	sort func([]T)
	// appendItems appends what the reply has for one element, such as a field and its value. MATCH
	// applies to the first of them.
	appendItems func(dst []reply, element T) []reply
}

// scan executes HSCAN, SSCAN or ZSCAN key cursor [MATCH pattern] [COUNT count]. HSCAN also has [NOVALUES].
func (s scanner[T]) scan(tx *command.Tx, a args) (reply, error) {
	text := arg.BeforeNUL(a[2])
	cursor, ok := arg.Unsigned(text)
	if !ok && len(text) > 0 {
		return reply{}, arg.Refuse("invalid cursor")
	}
	c, err := tx.Open(a[1], s.kind)
	if err != nil || c.Len() == 0 {
		return scanReply(0, nil), err
	}
	pattern, count, noValues, err := s.parseOptions(a[3:])
	if err != nil {
		return reply{}, err
	}

	batch, next := s.read(c, cursor, count)
	matches := tx.Items(len(batch) * itemsPerElement(s.kind != valuetype.Set))[:0]
	var steps int64
	for _, element := range batch {
		withElement := s.appendItems(matches, element)
		name := withElement[len(matches)].Bytes
		steps += int64(len(pattern)) * int64(len(name))
		if steps > tx.Limits().MatchSteps {
			return reply{}, errLongPattern
		}
		if noValues {
			withElement = withElement[:len(matches)+1]
		}
		if string(pattern) == "*" || MatchGlob(pattern, name) {
			matches = withElement
		}
	}
	return scanReply(next, matches), nil
}

// read returns the elements for one call of a scan, and the next cursor. Like Redis, it returns a
// small collection whole, whatever the cursor and the count.
func (s scanner[T]) read(c *collection.Collection, cursor uint64, count int) (batch []T, next uint64) {
	if c.Len() <= smallLength {
		batch, next = s.batch(c, 0, smallLength)
		// A batch is also limited in bytes, so a few large elements may not fit into one. The
		// cursor is then not 0, and the collection is scanned in parts, like a large one.
		if next == 0 {
			s.sort(batch)
			return batch, 0
		}
	}
	return s.batch(c, cursor, min(count, maxScanCount))
}

func (s scanner[T]) parseOptions(options args) (pattern []byte, count int, noValues bool, err error) {
	pattern = []byte("*")
	count = defaultScanCount
	for len(options) > 0 {
		switch {
		case s.kind == valuetype.Hash && arg.Is(options[0], "NOVALUES"):
			noValues = true
			options = options[1:]
			continue
		case len(options) > 1 && arg.Is(options[0], "MATCH"):
			pattern = options[1]
		case len(options) > 1 && arg.Is(options[0], "COUNT"):
			count, err = arg.Int(options[1])
			if err != nil {
				return nil, 0, false, err
			}
			if count < 1 {
				return nil, 0, false, arg.ErrSyntax
			}
		default:
			return nil, 0, false, arg.ErrSyntax
		}
		options = options[2:]
	}
	return pattern, count, noValues, nil
}

func scanReply(next uint64, items []reply) reply {
	return message.List(message.Value(strconv.FormatUint(next, 10)), message.List(items...))
}
