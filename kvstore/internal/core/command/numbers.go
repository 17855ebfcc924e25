package command

import (
	"bytes"
	"errors"
	"math"
	"math/big"
	"strconv"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Errors in the words of Redis.
var (
	ErrNotInteger = refuse("value is not an integer or out of range")
	errNotFloat   = refuse("value is not a valid float")
	errInfinite   = refuse("increment would produce NaN or Infinity")
)

// Integer parses a number. Like Redis, it refuses a plus sign and leading zeros.
func Integer(text []byte) (int64, error) {
	if len(text) > len("-9223372036854775808") {
		return 0, ErrNotInteger
	}
	n, err := strconv.ParseInt(string(text), 10, 64)
	if err != nil {
		return 0, ErrNotInteger
	}
	digits := bytes.TrimPrefix(text, []byte("-"))
	leadingZero := len(text) > 1 && digits[0] == '0'
	if text[0] == '+' || leadingZero {
		return 0, ErrNotInteger
	}
	return n, nil
}

// sum adds delta to the number in an item. An absent key counts as 0.
func sum(item Item, delta int64, parse func([]byte) (int64, error)) (int64, error) {
	var before int64
	if item.Found {
		var err error
		before, err = parse(item.Data)
		if err != nil {
			return 0, refuse("value: the stored value is not a 64-bit integer, so it cannot be incremented").With("reason", api.ReasonNotANumber)
		}
	}
	if delta > 0 && before > math.MaxInt64-delta || delta < 0 && before < math.MinInt64-delta {
		return 0, refuse("delta: the sum of %d and %d does not fit into a 64-bit integer", before, delta).With("reason", api.ReasonOverflow)
	}
	return before + delta, nil
}

// Delta returns what INCR, DECR, INCRBY or DECRBY adds, given the sign of the command.
func Delta(a args, sign int64) (int64, error) {
	if len(a) == 2 {
		return sign, nil
	}
	n, err := Integer(a[2])
	if sign < 0 && n == math.MinInt64 {
		return 0, refuse("decrement would overflow")
	}
	return sign * n, err
}

// incrBy implements INCR, DECR, INCRBY and DECRBY.
func incrBy(sign int64) func(*Tx, args) (reply, error) {
	return func(tx *Tx, a args) (reply, error) {
		delta, err := Delta(a, sign)
		if err != nil {
			return reply{}, err
		}
		item := tx.Get(a[1])
		n, err := sum(item, delta, Integer)
		if err != nil {
			return reply{}, err
		}
		tx.Put(a[1], strconv.AppendInt(nil, n, 10), item.Expires)
		return message.Number(n), nil
	}
}

// Redis adds floats as the long double of x86, and prints 17 decimals. So 0.1 and 0.2 make 0.3.
const (
	floatBits                = 64
	minExponent, maxExponent = -16444, 16384
	floatDecimals            = 17
	maxFloatText             = 5 << 10
)

// parseFloat accepts what strtold of C does, except NaN and leading spaces.
func parseFloat(text []byte) (*big.Float, error) {
	if len(text) == 0 || len(text) >= maxFloatText {
		return nil, errNotFloat
	}
	text = bytes.ToLower(text)
	digits := text
	if text[0] == '-' || text[0] == '+' {
		digits = text[1:]
	}
	base := 10
	switch {
	case string(digits) == "inf", string(digits) == "infinity":
		return new(big.Float).SetInf(text[0] == '-'), nil
	case bytes.HasPrefix(digits, []byte("0x")) && !bytes.Contains(digits, []byte("_")):
		base = 0
	case bytes.Contains(digits, []byte("p")):
		return nil, errNotFloat
	}
	f, _, err := big.ParseFloat(string(text), base, floatBits, big.ToNearestEven)
	if errors.Is(err, strconv.ErrRange) { // zero may have any exponent
		f, _, err = big.ParseFloat(string(bytes.TrimRight(text, "0123456789"))+"99999", base, floatBits, big.ToNearestEven)
	}
	if err != nil || f.IsInf() || f.MantExp(nil) > maxExponent || f.MantExp(nil) < minExponent {
		return nil, errNotFloat
	}
	return f, nil
}

func incrByFloat(tx *Tx, a args) (reply, error) {
	item := tx.Get(a[1])
	stored := []byte("0")
	if item.Found {
		stored = item.Data
	}
	f, err := parseFloat(stored)
	if err != nil {
		return reply{}, err
	}
	delta, err := parseFloat(a[2])
	if err != nil {
		return reply{}, err
	}
	if f.IsInf() || delta.IsInf() {
		return reply{}, errInfinite
	}
	f.Add(f, delta)
	if f.MantExp(nil) > maxExponent {
		return reply{}, errInfinite
	}
	value := formatFloat(f)
	tx.Put(a[1], value, item.Expires)
	return message.Value(value), nil
}

// formatFloat prints a number without trailing zeros, and zero without a sign.
func formatFloat(f *big.Float) []byte {
	text := f.Append(nil, 'f', floatDecimals)
	text = bytes.TrimRight(text, "0")
	text = bytes.TrimSuffix(text, []byte("."))
	if string(text) == "-0" {
		return text[1:]
	}
	return text
}
