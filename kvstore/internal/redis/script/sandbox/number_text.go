package sandbox

import (
	"errors"
	"math"
	"strconv"
	"strings"
)

// The sandbox converts and computes the numbers of Lua as Redis does, which leaves most of that
// to the C library.

// Spaces are the bytes that C counts as white space.
const Spaces = " \t\n\v\f\r"

// ParseNumber accepts what strtod of C does, between spaces.
func ParseNumber(s string) (float64, bool) {
	const maxLength = 1 << 10
	if len(s) > maxLength {
		return 0, false
	}
	s, _, _ = strings.Cut(s, "\x00")
	s = strings.Trim(s, Spaces)
	switch {
	case strings.EqualFold(s, "-nan"):
		return InvalidNumber, true
	case strings.EqualFold(s, "nan"), strings.EqualFold(s, "+nan"):
		return NaN, true
	case strings.ContainsAny(s, "xX") && !strings.ContainsAny(s, "pP"):
		s += "p0"
	}
	n, err := strconv.ParseFloat(s, 64)
	return n, (err == nil || errors.Is(err, strconv.ErrRange)) && !strings.Contains(s, "_")
}

// Truncate converts a number as C does on amd64.
func Truncate(n float64) int64 {
	if n >= math.MinInt64 && n < math.MaxInt64 {
		return int64(n)
	}
	return math.MinInt64
}

// Unsigned converts a number to an unsigned integer as C does on amd64.
func Unsigned(n float64) uint64 {
	if n >= 1<<63 {
		return uint64(Truncate(n-1<<63)) ^ 1<<63
	}
	return uint64(Truncate(n))
}

// IsFinite reports whether n is neither infinite nor NaN.
func IsFinite(n float64) bool { return math.Abs(n) <= math.MaxFloat64 }

// NumberText is the form of tostring, of the operator ".." and of cjson: %.14g of C.
func NumberText(n float64) string {
	switch {
	case math.IsNaN(n) && math.Signbit(n):
		return "-nan"
	case math.IsNaN(n):
		return "nan"
	case math.IsInf(n, 1):
		return "inf"
	case math.IsInf(n, -1):
		return "-inf"
	case n != 0 && math.Abs(n) < 1e14 && n == math.Trunc(n):
		return strconv.FormatInt(int64(n), 10)
	default:
		return strconv.FormatFloat(n, 'g', 14, 64)
	}
}

// NumberArgument is the form of an argument of redis.call in Redis 7.4. It has the fewest digits that
// keep all bits of the number.
func NumberArgument(n float64) string {
	if !IsFinite(n) {
		return NumberText(n)
	}
	if math.Abs(n) <= 1<<62 && n == math.Trunc(n) {
		return strconv.FormatInt(int64(n), 10)
	}
	mantissa, suffix, _ := strings.Cut(strconv.FormatFloat(n, 'e', -1, 64), "e")
	exponent, _ := strconv.Atoi(suffix) // FormatFloat has written it
	_, fraction, _ := strings.Cut(mantissa, ".")
	// decimals is the number of digits after the point. A negative one counts zeros before it.
	decimals := len(fraction) - exponent
	if (-7 <= decimals && decimals <= 6) || (-3 <= exponent && exponent <= 3) {
		return strconv.FormatFloat(n, 'f', -1, 64)
	}
	return mantissa + "e" + suffix[:1] + strings.TrimLeft(suffix[1:], "0")
}

// Double is the form of a reply of the type double in Redis 7.4.
func Double(n float64) string {
	switch {
	case math.IsNaN(n):
		return "nan"
	case n == 0:
		return NumberText(n)
	default:
		return NumberArgument(n)
	}
}
