package arg

import (
	"bytes"
	"errors"
	"math"
	"math/big"
	"strconv"
)

// Errors for invalid numbers, with the same texts as in Redis.
var (
	ErrNotInteger = Refuse("value is not an integer or out of range")
	ErrNotFloat   = Refuse("value is not a valid float")
	errInfinite   = Refuse("increment would produce NaN or Infinity")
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

// For INCRBYFLOAT, Redis computes with the C type long double, which has a mantissa of 64 bits on
// x86, and prints 17 decimals. These constants imitate that. So 0.1 plus 0.2 gives 0.3 as in Redis,
// where a float64 would give 0.30000000000000004.
const (
	floatBits                = 64
	minExponent, maxExponent = -16444, 16384
	floatDecimals            = 17
	maxFloatText             = 5 << 10
)

// LongDouble parses a number for commands such as INCRBYFLOAT, with the precision of a long double
// in C. It accepts what C's strtold does, such as "1e3", "0x1p4" and "inf", except NaN and leading
// spaces.
func LongDouble(text []byte) (*big.Float, error) {
	if len(text) == 0 || len(text) >= maxFloatText {
		return nil, ErrNotFloat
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
		return nil, ErrNotFloat
	}
	f, _, err := big.ParseFloat(string(text), base, floatBits, big.ToNearestEven)
	// Package big refuses a huge exponent, but C accepts one if the number is zero, as in
	// 0e99999999999. So the text is parsed again with the exponent 99999. Zero stays zero, and any
	// other number is still out of range, and is refused below.
	if errors.Is(err, strconv.ErrRange) {
		f, _, err = big.ParseFloat(string(bytes.TrimRight(text, "0123456789"))+"99999", base, floatBits, big.ToNearestEven)
	}
	if err != nil || f.IsInf() || f.MantExp(nil) > maxExponent || f.MantExp(nil) < minExponent {
		return nil, ErrNotFloat
	}
	return f, nil
}

// FormatSum returns the text of the sum of two results of [LongDouble]. It changes f.
func FormatSum(f, delta *big.Float) ([]byte, error) {
	if f.IsInf() || delta.IsInf() {
		return nil, errInfinite
	}
	f.Add(f, delta)
	if f.MantExp(nil) > maxExponent {
		return nil, errInfinite
	}
	return formatFloat(f), nil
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

// Int is like [Integer], for a position or a count.
func Int(text []byte) (int, error) {
	n, err := Integer(text)
	return int(n), err
}

// AtLeast parses an integer that must not be below minimum. For a lower number, or a text that is
// no integer, it returns an error with the text complaint.
func AtLeast(text []byte, minimum int, complaint string) (int, error) {
	n, err := Int(text)
	if err != nil || n < minimum {
		return 0, Refuse("%s", complaint)
	}
	return n, nil
}

// Count parses a number of elements, such as the count of LPOP. It may be 0, but not negative.
func Count(text []byte) (int, error) {
	return AtLeast(text, 0, "value is out of range, must be positive")
}

// Negatable parses an integer that the caller may negate, such as the count of SRANDMEMBER. It
// refuses the lowest int, whose negation would overflow.
func Negatable(text []byte) (int, error) {
	n, err := Int(text)
	if n == math.MinInt {
		return 0, Refuse("value is out of range, value must between %d and %d", -math.MaxInt, math.MaxInt)
	}
	return n, err
}

// Unsigned accepts what strtoull of C does, except leading spaces. A negative number wraps around.
func Unsigned(text []byte) (n uint64, ok bool) {
	digits, negative := bytes.CutPrefix(text, []byte("-"))
	if !negative {
		digits = bytes.TrimPrefix(digits, []byte("+"))
	}
	n, err := strconv.ParseUint(string(digits), 10, 64)
	if negative {
		n = -n
	}
	return n, err == nil
}
