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

// Bound parses an end of a range of scores. Like Redis, it accepts more than [Double]: leading
// spaces, no text for 0, and any magnitude.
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

// BeforeNUL returns the part of an argument that Redis sees where it uses a string of C.
func BeforeNUL(text []byte) []byte {
	text, _, _ = bytes.Cut(text, []byte{0})
	return text
}

// strtod accepts what the function of C does, except NaN and leading spaces.
func strtod(text []byte) (f float64, inRange, ok bool) {
	number := strings.ToLower(string(text))
	digits, isHex := strings.CutPrefix(strings.TrimLeft(number, "+-"), "0x")
	exponentMark := "e"
	if isHex {
		exponentMark = "p"
	}
	mantissa, _, hasExponent := strings.Cut(digits, exponentMark)
	if isHex && !hasExponent {
		number += "p0" // Go demands one
	}
	f, err := strconv.ParseFloat(number, 64)
	isASCII := len(number) >= len(text) // some other letters become shorter ASCII ones in lower case
	if errors.Is(err, strconv.ErrSyntax) || math.IsNaN(f) || strings.Contains(number, "_") || !isASCII {
		return 0, false, false
	}
	underflows := f == 0 && strings.Trim(mantissa, "0.") != ""
	return f, err == nil && !underflows, true
}

// FormatDouble returns the text of a score, which has up to 17 digits.
func FormatDouble(f float64) []byte {
	switch {
	case math.IsInf(f, 1):
		return []byte("inf")
	case math.IsInf(f, -1):
		return []byte("-inf")
	default:
		return strconv.AppendFloat(nil, f, 'g', 17, 64)
	}
}
