package sandbox

import (
	"errors"
	"math"
	"strconv"
	"strings"
	"unsafe"

	lua "github.com/yuin/gopher-lua"
)

// MaxString limits a string that a program builds. Go cannot interrupt the copy of a string.
const MaxString = 8 << 20

func (m *Machine) chargeString(size int) {
	if size > MaxString {
		m.Abort(ErrMemory)
	}
	m.Charge(size)
}

// buffer builds a string, and charges its memory. Bytes that were added never change.
type buffer struct {
	machine *Machine
	bytes   []byte
}

// grow makes room for n more bytes.
func (b *buffer) grow(n int) {
	if need := len(b.bytes) + n; need > cap(b.bytes) {
		size := max(need, min(2*cap(b.bytes), MaxString), stringBytes)
		b.machine.chargeString(size)
		b.bytes = append(make([]byte, 0, size), b.bytes...)
	}
}

func (b *buffer) add(s string) {
	b.grow(len(s))
	b.bytes = append(b.bytes, s...)
}

func (b *buffer) addByte(c byte) {
	b.grow(1)
	b.bytes = append(b.bytes, c)
}

func (b *buffer) value() lua.LValue {
	return lua.LString(unsafe.String(unsafe.SliceData(b.bytes), len(b.bytes)))
}

// Raise raises an error with the current line. It does not return.
func Raise(l *lua.LState, format string, args ...any) int {
	l.RaiseError(format, args...)
	return 0
}

// push pushes the results of a function, and returns their number.
func push(l *lua.LState, values ...lua.LValue) int {
	for _, v := range values {
		l.Push(v)
	}
	return len(values)
}

// call returns the first result of a function.
func call(l *lua.LState, f lua.LValue, args ...lua.LValue) lua.LValue {
	l.Push(f)
	l.Call(push(l, args...), 1)
	defer l.Pop(1)
	return l.Get(-1)
}

// FormatNumber is %g of C, with this number of digits.
func FormatNumber(n float64, digits int) string {
	switch {
	case math.IsNaN(n) && math.Signbit(n):
		return "-nan"
	case math.IsNaN(n):
		return "nan"
	case math.IsInf(n, 1):
		return "inf"
	case math.IsInf(n, -1):
		return "-inf"
	default:
		return strconv.FormatFloat(n, 'g', digits, 64)
	}
}

// luaDigits is the precision with which Lua turns numbers into strings.
const luaDigits = 14

// parseNumber accepts what strtod of C does, between spaces.
func parseNumber(s string) (float64, bool) {
	const maxLength = 1 << 10
	if len(s) > maxLength {
		return 0, false
	}
	if s = strings.Trim(s, " \t\n\v\f\r"); strings.ContainsAny(s, "xX") && !strings.ContainsAny(s, "pP") {
		s += "p0"
	}
	n, err := strconv.ParseFloat(s, 64)
	return n, (err == nil || errors.Is(err, strconv.ErrRange)) && !strings.Contains(s, "_")
}

func toNumber(v lua.LValue) (float64, bool) {
	if s, ok := v.(lua.LString); ok {
		return parseNumber(string(s))
	}
	n, ok := v.(lua.LNumber)
	return float64(n), ok
}

func toText(v lua.LValue) (string, bool) {
	if n, ok := v.(lua.LNumber); ok {
		return FormatNumber(float64(n), luaDigits), true
	}
	s, ok := v.(lua.LString)
	return string(s), ok
}

// Truncate converts a number as C does on amd64.
func Truncate(n float64) int64 {
	if n >= math.MinInt64 && n < math.MaxInt64 {
		return int64(n)
	}
	return math.MinInt64
}

func expected(l *lua.LState, i int, kind string) {
	got := "no value"
	if i <= l.GetTop() {
		got = l.Get(i).Type().String()
	}
	l.ArgError(i, kind+" expected, got "+got)
}

// Text returns an argument that is a string or a number, or raises an error.
func Text(l *lua.LState, i int) string {
	s, ok := toText(l.Get(i))
	if !ok {
		expected(l, i, "string")
	}
	return s
}

func number(l *lua.LState, i int) float64 {
	n, ok := toNumber(l.Get(i))
	if !ok {
		expected(l, i, "number")
	}
	return n
}

// integer returns an argument, within a range in which sums do not overflow.
func integer(l *lua.LState, i int) int {
	const limit = math.MaxInt / 4
	return int(max(-limit, min(limit, Truncate(number(l, i)))))
}

func optional(l *lua.LState, i, fallback int) int {
	if l.Get(i) == lua.LNil {
		return fallback
	}
	return integer(l, i)
}

// Each calls f for the fields of a table, in the order of pairs.
func (m *Machine) Each(t *lua.LTable, f func(key, value lua.LValue)) {
	for key, value := m.next(t, lua.LNil); key != lua.LNil; key, value = m.next(t, key) {
		m.Step(1)
		f(key, value)
	}
}

// shape returns the number of fields, and the highest key if all are positive integers, or else -1.
func (m *Machine) shape(t *lua.LTable) (fields, highest int) {
	m.Each(t, func(key, _ lua.LValue) {
		if fields++; index(key) == 0 || highest < 0 {
			highest = -1
		} else {
			highest = max(highest, index(key))
		}
	})
	return fields, highest
}
