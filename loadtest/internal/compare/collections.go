package compare

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

const (
	// spreadSuffix marks a command whose callers use spreadKeys collections instead of one.
	spreadSuffix = "-SPREAD"
	spreadKeys   = 1000
	// numberGap leaves room for new elements between those of a filled collection.
	numberGap = 1 << 26
	// leastPopsPerSecond is the lowest rate for which lists are filled before a turn of RPOP.
	leastPopsPerSecond = 10_000
)

var errEmptyList = errors.New("a list is empty")

// collectionType has the commands of one type of collection.
type collectionType struct {
	add, remove, lookUp, length string
}

var (
	listType      = collectionType{add: "LPUSH", remove: "RPOP", lookUp: "LINDEX", length: "LLEN"}
	hashType      = collectionType{add: "HSET", remove: "HDEL", lookUp: "HGET", length: "HLEN"}
	setType       = collectionType{add: "SADD", remove: "SPOP", lookUp: "SISMEMBER", length: "SCARD"}
	sortedSetType = collectionType{add: "ZADD", remove: "ZPOPMIN", lookUp: "ZSCORE", length: "ZCARD"}

	collectionTypes = []collectionType{listType, hashType, setType, sortedSetType}
)

// memberName returns the field or member with a number. Names have the order of their numbers.
func memberName(number int) string { return fmt.Sprintf("element:%018d", number) }

// appendElement appends the arguments with which t.add adds the element with a number.
func (t collectionType) appendElement(words []string, number int, values valueBuffer) []string {
	return t.appendNamed(words, number, memberName(number), values)
}

// appendNamed is like appendElement, with any name for a field or member.
func (t collectionType) appendNamed(words []string, number int, name string, values valueBuffer) []string {
	switch t {
	case listType:
		return append(words, string(values.of("")))
	case hashType:
		return append(words, name, string(values.of("")))
	case setType:
		return append(words, name)
	default:
		return append(words, strconv.Itoa(number), name)
	}
}

// fill adds count elements, with the first multiples of numberGap as their numbers.
func (t collectionType) fill(c *conn, key string, count int, values valueBuffer) error {
	batch := elementsAtOnce(values)
	for first := 0; first < count; first += batch {
		words := []string{t.add, key}
		for i := first; i < min(first+batch, count); i++ {
			words = t.appendElement(words, (i+1)*numberGap, values)
		}
		if _, err := c.do(words...); err != nil {
			return fmt.Errorf("fill %s: %w", key, err)
		}
	}
	return nil
}

// elementsAtOnce returns the number of values in a command that fills a collection.
func elementsAtOnce(values valueBuffer) int {
	return max(1, min(keysAtOnce, fillBytesAtOnce/len(values.value)))
}

// collections are the keys of a load on one type. They exist only during a turn.
type collections struct {
	collectionType
	// pops is set if the callers remove elements instead of adding them.
	pops bool
	keys []string
	// filled is the number of elements before the turn.
	filled int
}

// collections returns the keys that a command uses, or nil if it is no command on collections.
func (c command) collections() *collections {
	name, spread := strings.CutSuffix(string(c), spreadSuffix)
	count := 1
	if spread {
		count = spreadKeys
	}
	for _, t := range collectionTypes {
		if name != t.add && name != t.remove {
			continue
		}
		all := &collections{collectionType: t, pops: name == t.remove}
		for i := range count {
			all.keys = append(all.keys, fmt.Sprint("collection:", i))
		}
		return all
	}
	return nil
}

// collectionTurn is like [comparison.turn] for a load on collections.
func (c *comparison) collectionTurn(ctx context.Context, l load, all *collections, d time.Duration) (timing.Result, error) {
	s := c.servers[l.system]
	r, err := s.primaries(ctx)
	if err != nil {
		return timing.Result{}, err
	}
	bytesBefore, err := s.storedBytes(ctx)
	if err != nil {
		return timing.Result{}, err
	}
	if all.pops {
		pops := int(c.popsPerSecond()*(c.WarmUp+d).Seconds()) + 2*c.Callers
		if err := all.fillEvenly(ctx, s, r, pops, c.keys); err != nil {
			return timing.Result{}, err
		}
	}
	var requests atomic.Int64
	t, err := c.drive(ctx, l, d, func(connected context.Context) ([]caller, error) {
		return newCallers(connected, c.Callers, func() (caller, error) {
			conns, err := s.dialAll(connected, r)
			return all.caller(&requests, c.keys.newValueBuffer(), func(key string) *conn { return conns[r.of(key)] }), err
		})
	})
	if err := all.audit(ctx, s, r, t); err != nil {
		t.Add(timing.Totals{Failed: 1, FirstError: err})
	}
	if err != nil {
		return t, err
	}
	return t, c.awaitPurge(ctx, s, bytesBefore)
}

// popsPerSecond returns a rate that RPOP does not reach: a multiple of that of SET.
func (c *comparison) popsPerSecond() float64 {
	const margin = 3
	rate := float64(leastPopsPerSecond)
	for _, t := range c.result.turns[load{kvstore, clusterClient, set}] {
		rate = max(rate, margin*t.Rate())
	}
	return rate
}

// each calls do for every key, from several connections to the primaries. It may take
// longer for many elements.
func (all *collections) each(ctx context.Context, s *servers, r routes, elements int, do func(c *conn, key string) error) error {
	ctx, cancel := context.WithTimeout(ctx, answerWithin+time.Duration(elements)*fillPerKey)
	defer cancel()
	share := len(all.keys)/fillWriters + 1
	return timing.InBatches(ctx, fillWriters, len(all.keys), share, func(ctx context.Context, _, first, end int) error {
		conns, err := s.dialAll(ctx, r)
		for i := first; i < end && err == nil; i++ {
			err = do(conns[r.of(all.keys[i])], all.keys[i])
		}
		return err
	})
}

// fillEvenly gives the keys at least count elements together.
func (all *collections) fillEvenly(ctx context.Context, s *servers, r routes, count int, keys *keySpace) error {
	perKey := count/len(all.keys) + 1
	all.filled = perKey * len(all.keys)
	return all.each(ctx, s, r, all.filled, func(c *conn, key string) error {
		return all.fill(c, key, perKey, keys.newValueBuffer())
	})
}

// caller returns a caller that shares the counter requests with the others, so that the keys take
// turns. Each new element is at a random place of its collection.
func (all *collections) caller(requests *atomic.Int64, values valueBuffer, connOf func(key string) *conn) caller {
	// Scores are exact up to this number, and two callers hardly ever draw the same one.
	const numbers = 1 << 53
	var words []string
	return func() (int, error) {
		key := all.keys[int(requests.Add(1))%len(all.keys)]
		if all.pops {
			return 1, popValue(connOf(key), key, values)
		}
		words = all.appendElement(append(words[:0], all.add, key), rand.IntN(numbers), values)
		_, err := connOf(key).do(words...)
		return 1, err
	}
}

// popValue removes a value from a list, and checks its size.
func popValue(c *conn, key string, values valueBuffer) error {
	value, err := c.do(listType.remove, key)
	switch {
	case err != nil:
		return err
	case value == nil:
		return errEmptyList
	case len(value) != len(values.value):
		return errWrongValue
	default:
		return nil
	}
}

// audit deletes the collections, and checks their lengths.
func (all *collections) audit(ctx context.Context, s *servers, r routes, t timing.Result) error {
	var total atomic.Int64
	err := all.each(ctx, s, r, 0, func(c *conn, key string) error {
		length, err := c.number(all.length, key)
		if err != nil {
			return err
		}
		total.Add(int64(length))
		_, err = c.do("DEL", key)
		return err
	})
	if err != nil {
		return err
	}
	return all.checkLength(int(total.Load()), t)
}

// checkLength returns an error unless each acknowledged operation has added or removed one element.
func (all *collections) checkLength(length int, t timing.Result) error {
	changed := length
	if all.pops {
		changed = all.filled - length
	}
	if changed < t.Acknowledged || changed > t.Acknowledged+t.Failed {
		return fmt.Errorf("the collections have changed by %d elements, but %d operations were acknowledged and %d failed", changed, t.Acknowledged, t.Failed)
	}
	return nil
}
