package arg

import (
	"bytes"
	"errors"
	"math"
	"strconv"
	"strings"
)

// Double parses a score or a weight. It refuses NaN, and a number that a float64 cannot represent.
func Double(text []byte) (float64, error) {
	f, inRange, ok := strtod(text)
	if !ok || !inRange {
		return 0, ErrNotFloat
	}
	return f, nil
}

// Bound parses the min or the max of a range of scores, as in ZRANGEBYSCORE. Like Redis, it accepts
// more than [Double]: leading spaces, an empty text, which means 0, and numbers too large or too
// small for a float64.
func Bound(text []byte) (f float64, ok bool) {
	text = BeforeNUL(text)
	if len(text) == 0 {
		return 0, true
	}
	f, _, ok = strtod(bytes.TrimLeft(text, Spaces))
	return f, ok
}

// Spaces are the bytes that C skips before a number.
const Spaces = " \t\n\v\f\r"

// BeforeNUL returns an argument up to its first zero byte. Redis passes some arguments to functions
// of C, which stop there. So it reads "5\x00abc" as "5", and this store must do the same.
func BeforeNUL(text []byte) []byte {
	text, _, _ = bytes.Cut(text, []byte{0})
	return text
}

// strtod parses a float like the C function of that name, but refuses NaN and leading spaces.
// inRange is false if the number is too large for a float64, or so small that it becomes 0.
func strtod(text []byte) (f float64, inRange, ok bool) {
	number := strings.ToLower(string(text))
	digits, isHex := strings.CutPrefix(strings.TrimLeft(number, "+-"), "0x")
	exponentMark := "e"
	if isHex {
		exponentMark = "p"
	}
	mantissa, _, hasExponent := strings.Cut(digits, exponentMark)
	if isHex && !hasExponent {
		// C accepts a hexadecimal float without an exponent, but Go does not.
		number += "p0"
	}
	f, err := strconv.ParseFloat(number, 64)
	// ToLower turns a few non-ASCII letters into ASCII ones, so "İnf" would be accepted as "inf".
	// Such a letter takes several bytes and its replacement only one, so a shorter result reveals
	// it.
	isASCII := len(number) >= len(text)
	if errors.Is(err, strconv.ErrSyntax) || math.IsNaN(f) || strings.Contains(number, "_") || !isASCII {
		return 0, false, false
	}
	underflows := f == 0 && strings.Trim(mantissa, "0.") != ""
	return f, err == nil && !underflows, true
}

// FormatDouble returns the text of a score, which has up to 17 digits.
func FormatDouble(f float64) []byte { return AppendDouble(nil, f) }

// AppendDouble appends the text that [FormatDouble] returns.
func AppendDouble(dst []byte, f float64) []byte {
	switch {
	case math.IsInf(f, 1):
		return append(dst, "inf"...)
	case math.IsInf(f, -1):
		return append(dst, "-inf"...)
	case f != 0 && f == math.Trunc(f) && math.Abs(f) < 1<<53: // the same text, several times faster
		return strconv.AppendInt(dst, int64(f), 10)
	default:
		return strconv.AppendFloat(dst, f, 'g', 17, 64)
	}
}
