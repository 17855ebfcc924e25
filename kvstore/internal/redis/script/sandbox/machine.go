// Package sandbox runs Lua 5.1 within limits of time and memory, with those standard libraries
// that Redis gives to scripts. Package script has the libraries that Redis adds.
//
// The parser is that of gopher-lua. Its compiler and virtual machine are not used, because they
// compute wrong results for some valid programs and limit no allocation. Instead, [Compile] turns
// each node of the syntax tree into a Go function that does what the manual of Lua says for it.
// There are no registers or jumps. These functions and the libraries charge memory
// before they take it, and count their steps.
//
// To read the language, begin with compile.go, and go on with statements.go, expressions.go, scope.go
// and calls.go. The libraries are native functions, which use arguments.go.
//
// A program cannot change the globals or the libraries, so a [Machine] runs one after the other.
package sandbox

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
)

// wornAfter is the sum of allocations after which a machine should be replaced.
const wornAfter = 2 << 20

// Machine runs one program at a time.
type Machine struct {
	globals *Table
	// ofStrings is the metatable of all strings.
	ofStrings *Table
	// stack has the arguments, local variables and results of the calls in progress.
	stack []Value
	// frames[:depth] are those calls, and the other frames wait for reuse.
	frames []*Frame
	depth  int
	// allocated is the sum over all runs.
	allocated int

	// The other fields belong to the current run.
	limits, left Limits
	samples      samples
	// unclocked counts the steps since the last look at the clock, up to interval.
	unclocked, interval int
	paidStack           int
	// A panic is on its way up if aborted or failure is set.
	aborted error
	failure *Failure
	random  generator
	// joined is the memory of the last long result of the operator "..".
	joined []byte
}

// Library has functions by name.
type Library = map[string]Native

// New returns a machine with the standard libraries.
func New() *Machine {
	m := &Machine{left: Limits{Memory: math.MaxInt}, interval: math.MaxInt}
	m.globals = m.library(m.base())
	m.globals.metatable = m.library(Library{"__index": func(f *Frame) int {
		return f.Raise("Script attempted to access nonexistent global variable '%.100s'", f.Text(2))
	}})
	m.SetGlobal("_G", m.globals)
	m.SetGlobal("_VERSION", String("Lua 5.1"))

	m.ofStrings = m.library(nil)
	m.Set(m.ofStrings, String("__index"), m.Install("string", m.strings()))
	m.Install("table", m.tables())
	m.installMath()
	return m
}

func (m *Machine) library(functions Library) *Table {
	t := m.Table(0, len(functions))
	t.frozen = true
	for _, name := range slices.Sorted(maps.Keys(functions)) {
		m.Set(t, String(name), &Function{native: functions[name]})
	}
	return t
}

// Install adds a library, which programs cannot change. It must precede the first run.
func (m *Machine) Install(name string, functions Library) *Table {
	t := m.library(functions)
	m.SetGlobal(name, t)
	return t
}

// SetGlobal sets a global variable, which programs cannot assign.
func (m *Machine) SetGlobal(name string, v Value) { m.Set(m.globals, String(name), v) }

// Worn reports whether the caller should replace the machine. Its stack may still refer to the
// values of earlier runs.
func (m *Machine) Worn() bool { return m.allocated > wornAfter }

// Run calls work, which may use the other methods. seed decides the random numbers. The error is a
// [*Failure], [ErrTime], [ErrMemory], or what was passed to [Machine.Abort].
func (m *Machine) Run(limits Limits, seed uint64, work func()) (err error) {
	limits.String = cmp.Or(limits.String, MaxString)
	m.limits = limits
	m.left = limits
	m.unclocked = 0
	m.interval = stepsPerClock
	m.paidStack = freeStack
	m.aborted = nil
	m.random.reset(seed)
	defer func() {
		m.allocated += limits.Memory - m.left.Memory
		m.samples = samples{}
		m.joined = nil
		m.stack = m.stack[:0]
		m.depth = 0
		panicked := recover()
		if m.aborted != nil {
			err = m.aborted
		} else if panicked != nil { // a bug, after which the state is in doubt
			m.allocated += wornAfter + 1
			err = &Failure{Value: String(fmt.Sprint(panicked))}
		}
	}()
	if failure := m.protect(work); failure != nil {
		return failure
	}
	return nil
}

// Call runs a program, and returns its first result.
func (m *Machine) Call(p *Program) Value { return m.call(&Function{prototype: p.main}) }
