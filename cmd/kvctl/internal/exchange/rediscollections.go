package exchange

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
)

// This file reads the collections of Redis. A small one takes one command, so it is from one instant,
// and many share a round trip. A large one is read in parts, by redisparts.go.

const (
	// redisPartElements is the most elements that one command asks for.
	redisPartElements = 1000
	// guessedElementBytes is the size of an element if the server does not tell it.
	guessedElementBytes = 4 << 10
	// hashAttempts is how often a small hash is read that loses fields meanwhile. The last attempt leaves these out.
	hashAttempts = 3
)

// redisCollection is a key that was a collection at the scan.
type redisCollection struct {
	key  string
	kind valuetype.Type
	// length is the number of its elements, and bytes about their size.
	length, bytes int64
}

// redisCommands has the commands that count the elements of a type, read all, and scan them.
var redisCommands = map[valuetype.Type]struct{ count, all, scan string }{
	valuetype.Hash:      {"hlen", "hgetall", "hscan"},
	valuetype.List:      {"llen", "lrange", ""},
	valuetype.Set:       {"scard", "smembers", "sscan"},
	valuetype.SortedSet: {"zcard", "zrange", "zscan"},
	valuetype.Stream:    {"xlen", "", ""},
}

// readAll returns the command that reads all elements, of any type but a stream.
func (c redisCollection) readAll() []any {
	command := []any{redisCommands[c.kind].all, c.key}
	switch c.kind {
	case valuetype.List:
		return append(command, 0, -1)
	case valuetype.SortedSet:
		return append(command, 0, -1, "withscores")
	default:
		return command
	}
}

// partLength returns how many elements to ask for at a time.
func (c redisCollection) partLength() int64 {
	elementBytes := 1 + c.bytes/max(c.length, 1)
	return min(max(redisFetchBytes/elementBytes, 1), redisPartElements)
}

func (s *redisServer) readCollections(ctx context.Context, all []redisCollection) error {
	if len(all) == 0 {
		return nil
	}
	if err := s.measure(ctx, all); err != nil {
		return err
	}
	if i := slices.IndexFunc(all, func(c redisCollection) bool { return c.kind == valuetype.Hash }); i >= 0 {
		if err := s.prepareProbe(ctx, all[i].key); err != nil {
			return err
		}
	}
	var small []redisCollection
	var total int64
	for _, c := range all {
		if c.kind == valuetype.Stream || c.length > c.partLength() {
			if err := s.readInParts(ctx, c); err != nil {
				return fmt.Errorf("key %v: %w", s.record(c.key, nil), err)
			}
			continue
		}
		small = append(small, c)
		total += c.bytes
		if total >= redisFetchBytes {
			if err := s.fetchCollections(ctx, small); err != nil {
				return err
			}
			small, total = nil, 0
		}
	}
	return s.fetchCollections(ctx, small)
}

// measure fills in the lengths and sizes.
func (s *redisServer) measure(ctx context.Context, all []redisCollection) error {
	err := s.conn.Do(ctx, "memory", "usage", all[0].key).Err()
	tellsSizes := !isFailure(err)
	if !tellsSizes && !isRefusal(err) {
		return err
	}
	pipe := s.conn.Pipeline()
	lengths, sizes := make([]*redis.Cmd, len(all)), make([]*redis.Cmd, len(all))
	for i, c := range all {
		lengths[i] = pipe.Do(ctx, redisCommands[c.kind].count, c.key)
		if tellsSizes {
			sizes[i] = pipe.Do(ctx, "memory", "usage", c.key)
		}
	}
	if err := s.execute(ctx, pipe); err != nil {
		return err
	}
	for i := range all {
		c := &all[i]
		c.length, _ = lengths[i].Int64() // 0 if the key has changed its type
		c.bytes = c.length * guessedElementBytes
		if tellsSizes {
			c.bytes, _ = sizes[i].Int64()
		}
	}
	return nil
}

// fetchCollections passes small collections to the sink. It reads a hash again if that has lost a
// field before the server could tell its expiry, so that the hash is from one instant.
func (s *redisServer) fetchCollections(ctx context.Context, small []redisCollection) error {
	for attempt := 1; len(small) > 0; attempt++ {
		records, err := s.readWhole(ctx, small)
		if err != nil {
			return err
		}
		sorted, err := s.sortFields(ctx, records)
		if err != nil {
			return err
		}
		small = nil
		for i, r := range records {
			if sorted[i].changed && attempt < hashAttempts {
				small = append(small, redisCollection{key: r.Key, kind: r.Part.Type})
			} else if err := s.passWhole(r, sorted[i]); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *redisServer) passWhole(r bulk.Record, fields hashFields) error {
	remains := len(fields.wanted) > 0
	if fields.expiring {
		s.reportExpiring(r, remains)
	} else if !remains {
		s.sink.Skip(r, "the fields of the hash expire or change faster than they can be read")
	}
	if !remains {
		return nil
	}
	r.Part.Elements = fields.wanted
	r.Part.Length = len(fields.wanted)
	return addOrSkip(s.sink, r)
}

// readWhole returns a record for each of the collections that still exists.
func (s *redisServer) readWhole(ctx context.Context, small []redisCollection) (records []bulk.Record, err error) {
	pipe := s.conn.Pipeline()
	contents, ttls := make([]*redis.Cmd, len(small)), make([]*redis.Cmd, len(small))
	for i, c := range small {
		contents[i] = pipe.Do(ctx, c.readAll()...)
		ttls[i] = pipe.Do(ctx, "pttl", c.key)
	}
	if err := s.execute(ctx, pipe); err != nil {
		return nil, err
	}
	for i, c := range small {
		r := s.record(c.key, nil)
		exists, err := s.setExpiry(&r, ttls[i])
		if err != nil {
			return nil, err
		}
		if !exists || contents[i].Err() != nil {
			continue // the collection was deleted since the scan
		}
		elements, err := elementsOf(c.kind, contents[i].Val())
		if err != nil {
			return nil, err
		}
		if len(elements) == 0 {
			continue
		}
		r.Part = &bulk.Part{Type: c.kind, Elements: elements, Length: len(elements)}
		records = append(records, r)
	}
	return records, nil
}

var errUnexpectedAnswer = errors.New("the server's reply is not a valid Redis reply")

// wordsOf returns the strings of an array.
func wordsOf(answer any) ([][]byte, error) {
	items, ok := answer.([]any)
	if !ok {
		return nil, errUnexpectedAnswer
	}
	words := make([][]byte, len(items))
	for i, item := range items {
		text, ok := item.(string)
		if !ok {
			return nil, errUnexpectedAnswer
		}
		words[i] = []byte(text)
	}
	return words, nil
}

// elementsOf returns the elements in an array, of any type but a stream.
func elementsOf(kind valuetype.Type, answer any) (elements []collection.Element, err error) {
	width := 1
	if kind == valuetype.Hash || kind == valuetype.SortedSet {
		width = 2
	}
	words, err := wordsOf(answer)
	if err != nil || len(words)%width != 0 {
		return nil, errUnexpectedAnswer
	}
	return slices.Collect(slices.Chunk(words, width)), nil
}

// pairOf returns the items of an array of a string and another array.
func pairOf(answer any) (first string, second any, err error) {
	pair, _ := answer.([]any)
	if len(pair) != 2 {
		return "", nil, errUnexpectedAnswer
	}
	first, ok := pair[0].(string)
	if !ok {
		return "", nil, errUnexpectedAnswer
	}
	return first, pair[1], nil
}
