package command

import (
	"math"
	"strconv"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command/arg"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// sum adds delta to the number in the item of a key. An absent key counts as 0.
func sum(key []byte, item Item, delta int64, parse func([]byte) (int64, error)) (int64, error) {
	var before int64
	if item.Found {
		var err error
		before, err = parse(item.Data)
		if err != nil {
			return 0, message.ErrNotANumber(key)
		}
	}
	if delta > 0 && before > math.MaxInt64-delta || delta < 0 && before < math.MinInt64-delta {
		return 0, message.ErrOverflow(key, before, delta)
	}
	return before + delta, nil
}

// deltaOf returns the number that INCR, DECR, INCRBY or DECRBY adds to its key. sign is 1 for the
// commands that increment, and -1 for the others. So "DECRBY k 5" gives -5.
func deltaOf(a args, sign int64) (int64, error) {
	if len(a) == 2 {
		return sign, nil
	}
	n, err := Integer(a[2])
	if sign < 0 && n == math.MinInt64 {
		return 0, reject("decrement would overflow")
	}
	return sign * n, err
}

// incrBy implements INCR, DECR, INCRBY and DECRBY.
func incrBy(sign int64) func(*Tx, args) (reply, error) {
	return func(tx *Tx, a args) (reply, error) {
		delta, err := deltaOf(a, sign)
		if err != nil {
			return reply{}, err
		}
		item, err := tx.GetString(a[1])
		if err != nil {
			return reply{}, err
		}
		n, err := sum(a[1], item, delta, Integer)
		if err != nil {
			return reply{}, err
		}
		tx.Put(a[1], strconv.AppendInt(nil, n, 10), item.Expires)
		return message.Number(n), nil
	}
}

func incrByFloat(tx *Tx, a args) (reply, error) {
	item, err := tx.GetString(a[1])
	if err != nil {
		return reply{}, err
	}
	stored := []byte("0")
	if item.Found {
		stored = item.Data
	}
	f, err := arg.LongDouble(stored)
	if err != nil {
		return reply{}, err
	}
	delta, err := arg.LongDouble(a[2])
	if err != nil {
		return reply{}, err
	}
	value, err := arg.FormatSum(f, delta)
	if err != nil {
		return reply{}, err
	}
	tx.Put(a[1], value, item.Expires)
	return message.Value(value), nil
}
