package sandbox

import (
	"fmt"
	"strconv"
)

// Value is a value of Lua: nil, [Bool], [Number], [String], [*Table], [*Function] or [Null].
// Two values are equal in Go if rawequal says so.
type Value interface{ typeName() string }

// These are the values that are not references.
type (
	// Bool is true or false.
	Bool bool
	// Number is the only kind of number in Lua 5.1.
	Number float64
	// String has any bytes.
	String string
	// Null is cjson.null.
	Null struct{}
)

// Function is written in Lua and has a prototype, or is native.
type Function struct {
	prototype *prototype
	upvalues  []*cell
	native    Native
}

// Native is a function in Go. It pushes its results, and returns their number.
type Native func(f *Frame) int

func (Bool) typeName() string      { return "boolean" }
func (Number) typeName() string    { return "number" }
func (String) typeName() string    { return "string" }
func (Null) typeName() string      { return "userdata" }
func (*Table) typeName() string    { return "table" }
func (*Function) typeName() string { return "function" }

// TypeOf returns the name of the type of a value, as the function type of Lua does.
func TypeOf(v Value) string {
	if v == nil {
		return "nil"
	}
	return v.typeName()
}

// isTrue reports whether a condition accepts the value.
func isTrue(v Value) bool {
	if b, ok := v.(Bool); ok {
		return bool(b)
	}
	return v != nil
}

// ToNumber converts a number, or a string that spells one.
func ToNumber(v Value) (float64, bool) {
	if s, ok := v.(String); ok {
		return ParseNumber(string(s))
	}
	n, ok := v.(Number)
	return float64(n), ok
}

// ToText converts a string or a number.
func ToText(v Value) (string, bool) {
	if n, ok := v.(Number); ok {
		return NumberText(float64(n)), true
	}
	s, ok := v.(String)
	return string(s), ok
}

// isText reports whether [ToText] converts the value.
func isText(v Value) bool {
	switch v.(type) {
	case String, Number:
		return true
	default:
		return false
	}
}

// Describe is tostring without metamethods.
func Describe(v Value) string {
	switch v := v.(type) {
	case nil:
		return "nil"
	case Bool:
		return strconv.FormatBool(bool(v))
	case Null:
		return "userdata: (nil)"
	case *Table, *Function:
		return fmt.Sprintf("%s: %p", v.typeName(), v)
	}
	text, _ := ToText(v)
	return text
}
