package datatype

import (
	"strconv"

	"github.com/skshohagmiah/clusterkit/internal/base/glob"
	"github.com/skshohagmiah/clusterkit/internal/base/valuetype"
	"github.com/skshohagmiah/clusterkit/internal/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command/arg"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file has what HSCAN, SSCAN and ZSCAN share.

const (
	defaultScanCount = 10
	// maxScanCount leaves room for values, and for the elements that share the hash of the last one.
	maxScanCount = message.MaxItems / 4
	// smallLength is the most elements that Redis keeps in their order, and scans in one call.
	smallLength = 512
	// maxMatchSteps limits the work of a pattern on one batch.
	maxMatchSteps = 1 << 29
)

var errLongPattern = api.Errorf(api.CodeTooLarge, "pattern: it is too long for elements of this size: use a shorter one")

// scanner describes the scan of a type with elements of the type T.
type scanner[T any] struct {
	kind  valuetype.Type
	batch func(c *collection.Collection, cursor uint64, count int) ([]T, uint64)
	// sort gives all elements of a small collection the order that they have in Redis.
	sort func([]T)
	// items returns the items of an element in the reply. The first is its name.
	items func(T) []reply
}

// scan implements key cursor [MATCH pattern] [COUNT count].
func (s scanner[T]) scan(tx Tx, a args) (reply, error) {
	text := arg.BeforeNUL(a[2])
	cursor, ok := arg.Unsigned(text)
	if !ok && len(text) > 0 {
		return reply{}, arg.Refuse("invalid cursor")
	}
	c, err := tx.Open(a[1], s.kind)
	if err != nil || c.Len() == 0 {
		return scanReply(0, nil), err
	}
	pattern, count, err := parseScanOptions(a[3:])
	if err != nil {
		return reply{}, err
	}

	batch, next := s.read(c, cursor, count)
	var matches []reply
	steps := 0
	for _, element := range batch {
		items := s.items(element)
		name := items[0].Bytes
		steps += len(pattern) * len(name)
		if steps > maxMatchSteps {
			return reply{}, errLongPattern
		}
		if glob.Match(pattern, name) {
			matches = append(matches, items...)
		}
	}
	return scanReply(next, matches), nil
}

// read returns a batch, which has all elements of a small collection.
func (s scanner[T]) read(c *collection.Collection, cursor uint64, count int) (batch []T, next uint64) {
	if c.Len() <= smallLength {
		batch, next = s.batch(c, 0, smallLength)
		if next == 0 { // else the elements are large
			s.sort(batch)
			return batch, 0
		}
	}
	return s.batch(c, cursor, min(count, maxScanCount))
}

func parseScanOptions(options args) (pattern []byte, count int, err error) {
	pattern = []byte("*")
	count = defaultScanCount
	for ; len(options) > 0; options = options[2:] {
		switch {
		case len(options) > 1 && arg.Is(options[0], "MATCH"):
			pattern = options[1]
		case len(options) > 1 && arg.Is(options[0], "COUNT"):
			count, err = arg.Int(options[1])
			if err != nil {
				return nil, 0, err
			}
			if count < 1 {
				return nil, 0, arg.ErrSyntax
			}
		default:
			return nil, 0, arg.ErrSyntax
		}
	}
	return pattern, count, nil
}

func scanReply(next uint64, items []reply) reply {
	return message.List(message.Value(strconv.FormatUint(next, 10)), message.List(items...))
}
