package sandbox

import "fmt"

// An error of Lua is a panic of Go, up to the nearest call of protect.

// Failure is an error that a program has raised.
type Failure struct {
	Value Value
	// Line is that of the innermost function in Lua, or 0.
	Line int
}

func (f *Failure) Error() string { return Describe(f.Value) }

// Throw raises any value as an error. It does not return.
func (m *Machine) Throw(v Value) {
	failure := &Failure{Value: v}
	for _, f := range m.frames[:m.depth] {
		if f.function.native == nil {
			failure.Line = f.line
		}
	}
	m.failure = failure
	panic(failure)
}

// throwText raises a text with the position of a level, as [Machine.where] counts them.
func (m *Machine) throwText(level int, text string) {
	position := m.where(level)
	m.Charge(stringBytes + len(position) + len(text))
	m.Throw(String(position + text))
}

// fail raises the error of an operation. It does not return.
func (m *Machine) fail(format string, args ...any) { m.throwText(0, fmt.Sprintf(format, args...)) }

// Raise raises the error of a native function, with the line of its caller. It does not return.
func (f *Frame) Raise(format string, args ...any) int {
	f.machine.throwText(1, fmt.Sprintf(format, args...))
	return 0
}

// failType raises the error of an operation that a value does not support.
func (m *Machine) failType(operation string, v Value, from origin) {
	if from.kind == "" {
		m.fail("attempt to %s a %s value", operation, TypeOf(v))
	}
	m.fail("attempt to %s %s '%s' (a %s value)", operation, from.kind, from.name, TypeOf(v))
}

// origin is the variable or field from which a value came, for errors. It is zero for other values.
type origin struct {
	kind, name string
	// isStatement is set for a function whose call is a statement, which drops the results.
	isStatement bool
}

// where returns the position in the running function for level 0, in its caller for level 1, and so
// on. Native functions have none, and neither have those that a tail call has replaced.
func (m *Machine) where(level int) string {
	for i := m.depth - 1; i >= 0 && level >= 0; i-- {
		f := m.frames[i]
		if level == 0 && f.function.native == nil {
			return fmt.Sprintf("%s:%d: ", f.function.prototype.chunk, f.line)
		}
		level -= 1 + f.tailCalls
	}
	return ""
}

// protect calls work, and returns the error that it raises, or nil. After an error, the caller must
// drop what is left on the stack.
func (m *Machine) protect(work func()) (failure *Failure) {
	depth := m.depth
	defer func() {
		if m.failure == nil { // other panics go on
			return
		}
		_ = recover()
		m.unclocked += stepsPerClock + m.depth - depth
		failure = m.failure
		m.failure = nil
		m.depth = depth
	}()
	work()
	return nil
}
