package resp

import (
	"math/bits"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// These commands read a part of a value.

const errBitOffset = refusal("ERR bit offset is not an integer or out of range")

// bounds converts a range with inclusive ends, in which negative numbers count from the end,
// to indexes. The range is empty if from is not below to.
func bounds(first, last int64, length int) (from, to int) {
	n := int64(length)
	if first < 0 {
		first = max(0, first+n)
	}
	if last < 0 {
		last += n
	}
	return int(min(first, n)), int(min(last, n-1)) + 1
}

func askGetRange(q *request, args [][]byte) error {
	first, err := integer(args[2])
	if err != nil {
		return err
	}
	last, err := integer(args[3])
	if err != nil {
		return err
	}
	return q.one(api.Command{Op: api.OpGet, Key: args[1]}, func(dst []byte, results []api.Result) []byte {
		value := results[0].Value
		from, to := bounds(first, last, len(value))
		return appendBulk(dst, value[min(from, max(to, 0)):max(to, 0)])
	})
}

func bitAt(value []byte, offset int64) int64 {
	if offset/8 >= int64(len(value)) {
		return 0
	}
	return int64(value[offset/8] >> (7 - offset%8) & 1)
}

func askGetBit(q *request, args [][]byte) error {
	offset, err := integer(args[2])
	if err != nil || offset < 0 {
		return errBitOffset
	}
	return q.one(api.Command{Op: api.OpGet, Key: args[1]}, func(dst []byte, results []api.Result) []byte {
		return appendNumber(dst, bitAt(results[0].Value, offset))
	})
}

// askBitCount implements BITCOUNT key [start end [BYTE | BIT]].
func askBitCount(q *request, args [][]byte) error {
	first, last, inBits := int64(0), int64(-1), false
	var err error
	switch len(args) {
	case 2:
	case 5:
		if inBits = is(args[4], "BIT"); !inBits && !is(args[4], "BYTE") {
			return errSyntax
		}
		fallthrough
	case 4:
		if first, err = integer(args[2]); err == nil {
			last, err = integer(args[3])
		}
		if err != nil {
			return err
		}
	default:
		return errSyntax
	}
	return q.one(api.Command{Op: api.OpGet, Key: args[1]}, func(dst []byte, results []api.Result) []byte {
		value, count := results[0].Value, int64(0)
		if inBits {
			from, to := bounds(first, last, 8*len(value))
			for i := from; i < to; i++ {
				count += bitAt(value, int64(i))
			}
			return appendNumber(dst, count)
		}
		from, to := bounds(first, last, len(value))
		for i := from; i < to; i++ {
			count += int64(bits.OnesCount8(value[i]))
		}
		return appendNumber(dst, count)
	})
}

func askExpireTime(q *request, args [][]byte) error  { return q.expireTime(args[1], time.Second) }
func askPExpireTime(q *request, args [][]byte) error { return q.expireTime(args[1], time.Millisecond) }

func (q *request) expireTime(key []byte, unit time.Duration) error {
	now := q.clock
	if _, err := now.unixMilli(); err != nil {
		return err
	}
	return q.one(api.Command{Op: api.OpGet, Key: key}, func(dst []byte, results []api.Result) []byte {
		if left := timeLeft(results[0], unit); left < 0 {
			return appendNumber(dst, left)
		}
		at := now().UnixMilli() + results[0].TTL
		return appendNumber(dst, (at+unit.Milliseconds()/2)/unit.Milliseconds())
	})
}
