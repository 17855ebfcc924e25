package sandbox

import (
	"math"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/script/number"
)

// Native functions use these methods. They count arguments from 1.

// Count returns the number of arguments, and of the values that the function has pushed.
func (f *Frame) Count() int { return len(f.machine.stack) - f.base }

// Get returns an argument, or nil if there is none.
func (f *Frame) Get(i int) Value {
	if i > f.Count() {
		return nil
	}
	return f.machine.stack[f.base+i-1]
}

// Push pushes results, and returns their number.
func (f *Frame) Push(values ...Value) int {
	for _, v := range values {
		f.machine.push(v)
	}
	return len(values)
}

// badArgument raises an error. It does not return.
func (f *Frame) badArgument(i int, problem string) {
	name := f.calledAs.name
	if name == "" {
		name = "?"
	}
	if f.calledAs.kind == "method" {
		i--
	}
	if i == 0 {
		f.Raise("calling '%s' on bad self (%s)", name, problem)
	}
	f.Raise("bad argument #%d to '%s' (%s)", i, name, problem)
}

func (f *Frame) expected(i int, kind string) {
	got := "no value"
	if i <= f.Count() {
		got = typeOf(f.Get(i))
	}
	f.badArgument(i, kind+" expected, got "+got)
}

// value returns an argument, which may be nil but not missing.
func (f *Frame) value(i int) Value {
	if i > f.Count() {
		f.badArgument(i, "value expected")
	}
	return f.Get(i)
}

// table returns the first argument.
func (f *Frame) table() *Table {
	t, ok := f.Get(1).(*Table)
	if !ok {
		f.expected(1, "table")
	}
	return t
}

func (f *Frame) callback(i int) *Function {
	function, ok := f.Get(i).(*Function)
	if !ok {
		f.expected(i, "function")
	}
	return function
}

// Text returns an argument that is a string or a number, or raises an error.
func (f *Frame) Text(i int) string {
	s, ok := ToText(f.Get(i))
	if !ok {
		f.expected(i, "string")
	}
	return s
}

func (f *Frame) number(i int) float64 {
	n, ok := ToNumber(f.Get(i))
	if !ok {
		f.expected(i, "number")
	}
	return n
}

// integer returns an argument, within a range in which sums do not overflow.
func (f *Frame) integer(i int) int {
	const limit = math.MaxInt / 4
	return int(max(-limit, min(limit, number.Truncate(f.number(i)))))
}

func (f *Frame) optional(i, fallback int) int {
	if f.Get(i) == nil {
		return fallback
	}
	return f.integer(i)
}
