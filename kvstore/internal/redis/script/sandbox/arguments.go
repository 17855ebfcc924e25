package sandbox

import (
	"math"
)

// Native functions use these methods. They count arguments from 1.

// Machine returns the machine that runs the call.
func (f *Frame) Machine() *Machine { return f.machine }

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

// DropsResults reports whether the caller certainly ignores the results, because the call is a statement.
func (f *Frame) DropsResults() bool { return f.calledAs.isStatement }

// Pop drops the value that the function has pushed last.
func (f *Frame) Pop() { f.machine.setTop(len(f.machine.stack) - 1) }

// BadArgument raises an error. It does not return.
func (f *Frame) BadArgument(i int, problem string) {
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
		got = TypeOf(f.Get(i))
	}
	f.BadArgument(i, kind+" expected, got "+got)
}

// Any returns an argument, which may be nil but not missing.
func (f *Frame) Any(i int) Value {
	if i > f.Count() {
		f.BadArgument(i, "value expected")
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

// Number returns an argument that is a number or spells one, or raises an error.
func (f *Frame) Number(i int) float64 {
	n, ok := ToNumber(f.Get(i))
	if !ok {
		f.expected(i, "number")
	}
	return n
}

// Integer returns an argument, within a range in which sums do not overflow.
func (f *Frame) Integer(i int) int {
	const limit = math.MaxInt / 4
	return int(max(-limit, min(limit, Truncate(f.Number(i)))))
}

// Optional is like [Frame.Integer], but returns fallback for an argument that is nil or missing.
func (f *Frame) Optional(i, fallback int) int {
	if f.Get(i) == nil {
		return fallback
	}
	return f.Integer(i)
}
