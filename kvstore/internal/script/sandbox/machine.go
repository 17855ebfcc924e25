// Package sandbox runs Lua 5.1 within limits of time and memory, with the libraries that Redis
// gives to scripts.
//
// The parser, the compiler and the virtual machine are those of gopher-lua, which limits neither
// its allocations nor the time in its libraries. So [Compile] turns each operation that allocates
// into a call of this package, and the functions of the libraries are our own. They charge memory
// before they take it, and count their steps.
//
// A program cannot change the globals or the libraries, so a [Machine] runs one after the other.
package sandbox

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"time"

	lua "github.com/yuin/gopher-lua"
)

// Limits are those of one run.
type Limits struct {
	// Steps counts instructions, and similar work in the libraries.
	Steps int
	// Memory is the sum of all allocations in bytes. Garbage is not subtracted.
	Memory   int
	Deadline time.Time
}

// These errors end a run that has reached a limit. The program cannot catch them.
var (
	ErrTime   = errors.New("the time is up")
	ErrMemory = errors.New("the memory is used up")
)

// Failure is an error that a program has raised and not caught.
type Failure struct {
	Value lua.LValue
	// Line is 0 if it is unknown.
	Line int
}

func (f *Failure) Error() string { return f.Value.String() }

const (
	maxCalls = 1000
	maxStack = 1 << 14
	// stepsPerClock is the number of steps between two looks at the clock.
	stepsPerClock = 128
	// bytesPerClock shortens that interval for a program that has long strings.
	bytesPerClock = 4 << 20
	// bytesPerStep is how much a step copies or searches.
	bytesPerStep = 256
	// wornAfter is the sum of allocations after which a machine should be replaced.
	wornAfter = 2 << 20
)

// Machine runs one program at a time.
type Machine struct {
	state *lua.LState
	// env is the environment of programs. It has the hooks, and reads all else from globals.
	env, globals *lua.LTable
	frozen       map[*lua.LTable]bool
	// threads run the functions of pcall, and depth of them are in use.
	threads []*lua.LState
	depth   int
	null    *lua.LUserData
	// allocated is the sum over all runs.
	allocated int

	// The other fields belong to the current run.
	left Limits
	// unclocked counts the steps since the last look at the clock, up to interval.
	unclocked, interval int
	// paidThreads is the number of threads that need no charge.
	paidThreads int
	aborted     error
	line        int
	random      rand.PCG
	// joined is the memory of the last long result of the operator "..".
	joined []byte
}

// Library has functions by name.
type Library = map[string]lua.LGFunction

// New returns a machine with the standard libraries.
func New() *Machine {
	state := lua.NewState(lua.Options{SkipOpenLibs: true, CallStackSize: maxCalls, RegistrySize: 256, RegistryGrowStep: 1024, RegistryMaxSize: maxStack})
	m := &Machine{state: state, frozen: map[*lua.LTable]bool{}, null: state.NewUserData()}
	state.SetContext(meter{context.Background(), m})
	m.globals = m.library(m.base())
	m.globals.Metatable = m.library(Library{"__index": func(l *lua.LState) int {
		return Raise(l, "Script attempted to access nonexistent global variable '%.100s'", l.Get(2).String())
	}})
	m.SetGlobal("_G", m.globals)
	m.SetGlobal("_VERSION", lua.LString(lua.LuaVersion))

	fallback := m.library(Library{"__newindex": func(l *lua.LState) int { return Raise(l, readOnly) }})
	fallback.RawSetString("__index", m.globals)
	m.env = m.library(m.hooks())
	m.env.Metatable = fallback

	ofStrings := m.library(arithmetic())
	ofStrings.RawSetString("__index", m.Install("string", m.strings()))
	state.SetMetatable(lua.LString(""), ofStrings)
	m.Install("table", m.tables())
	m.Install("bit", m.bits())
	m.Install("struct", Library{"pack": m.packStruct, "unpack": m.unpackStruct, "size": m.sizeOfStruct})
	m.Install("cmsgpack", Library{"pack": m.packMessage, "unpack": m.unpackMessage})
	m.Install("cjson", Library{"encode": m.encodeJSON, "decode": m.decodeJSON}).RawSetString("null", m.null)
	m.installMath()
	return m
}

func (m *Machine) library(functions Library) *lua.LTable {
	t := m.state.SetFuncs(m.state.CreateTable(0, len(functions)), functions)
	m.frozen[t] = true
	return t
}

// Install adds a library, which programs cannot change.
func (m *Machine) Install(name string, functions Library) *lua.LTable {
	t := m.library(functions)
	m.SetGlobal(name, t)
	return t
}

// SetGlobal sets a global variable, which programs cannot assign.
func (m *Machine) SetGlobal(name string, v lua.LValue) { m.globals.RawSetString(name, v) }

// Worn reports whether the caller should replace the machine. Its stacks may still refer to the
// values of earlier runs.
func (m *Machine) Worn() bool { return m.allocated > wornAfter }

// Run calls f, which may use the other methods. seed decides the random numbers. The error is a
// [*Failure], [ErrTime], [ErrMemory], or what was passed to [Machine.Abort].
func (m *Machine) Run(limits Limits, seed uint64, f func()) error {
	m.left, m.unclocked, m.aborted, m.line, m.depth = limits, 0, nil, 0, 0
	m.interval, m.paidThreads = stepsPerClock, freeThreads
	m.random.Seed(seed, 0)
	m.state.Push(m.state.NewFunction(func(l *lua.LState) int {
		defer skipTraceback()
		l.Panic = m.raiseWithLine
		f()
		return 0
	}))
	err := m.state.PCall(0, 0, nil)
	m.allocated, m.joined = m.allocated+limits.Memory-max(m.left.Memory, 0), nil
	if err == nil || m.aborted != nil {
		return m.aborted
	}
	if isPanic(err) {
		m.allocated += wornAfter + 1
	}
	return &Failure{raised(err), m.line}
}

// skipTraceback is deferred below each PCall, and passes an error on with a traceback. gopher-lua
// would otherwise build one, with a line for each tail call that the program has made.
func skipTraceback() {
	value := recover()
	if value == nil {
		return
	}
	e, ok := value.(*lua.ApiError)
	if !ok {
		e = &lua.ApiError{Type: lua.ApiErrorPanic, Object: lua.LString(fmt.Sprint(value))}
	}
	e.StackTrace = "no traceback"
	panic(e)
}

// raiseWithLine raises the error on the stack. A handler for PCall would need room on that stack.
func (m *Machine) raiseWithLine(l *lua.LState) {
	m.line = currentLine(l)
	panic(&lua.ApiError{Type: lua.ApiErrorRun, Object: l.Get(-1)})
}

// Call runs a program, and returns its first result.
func (m *Machine) Call(p *Program) lua.LValue {
	m.state.Push(m.function(p))
	m.state.Call(0, 1)
	return m.state.Get(-1)
}

func (m *Machine) function(p *Program) *lua.LFunction {
	return &lua.LFunction{Env: m.env, Proto: p.proto}
}

// Abort ends the run with an error that the program cannot catch. It does not return.
func (m *Machine) Abort(err error) {
	if m.aborted == nil {
		m.aborted = err
	}
	panic(&lua.ApiError{Object: lua.LNil})
}

// Charge counts memory that the caller is about to allocate, or aborts the run.
func (m *Machine) Charge(bytes int) {
	if bytes > m.left.Memory {
		m.Abort(ErrMemory)
	}
	m.left.Memory -= bytes
	if bytes > bytesPerClock/stepsPerClock { // one instruction can compare or hash all of this value
		m.interval = min(m.interval, bytesPerClock/bytes)
	}
	m.Step(bytes / bytesPerStep / 8)
}

// Step counts work, or aborts the run.
func (m *Machine) Step(n int) {
	if m.unclocked += n; m.unclocked < m.interval {
		return
	}
	m.left.Steps -= m.unclocked
	if m.unclocked = 0; m.left.Steps < 0 || time.Until(m.left.Deadline) <= 0 {
		m.Abort(ErrTime)
	}
}

// meter counts instructions. gopher-lua calls Done before each, and has no other hook.
type meter struct {
	context.Context
	machine *Machine
}

func (c meter) Done() <-chan struct{} {
	c.machine.Step(1)
	return nil
}

// currentLine returns the line of the innermost function that is written in Lua, or 0.
func currentLine(l *lua.LState) int {
	for level := range maxCalls {
		frame, ok := l.GetStack(level)
		if !ok {
			break
		}
		if _, err := l.GetInfo("l", frame, lua.LNil); err == nil && frame.CurrentLine > 0 {
			return frame.CurrentLine
		}
	}
	return 0
}

// wordings translate the errors of gopher-lua to those of Lua 5.1, without the names of variables.
var wordings = []struct {
	from *regexp.Regexp
	to   string
}{
	{regexp.MustCompile(`(?s)attempt to index a non-table object\((\w+)\) with key .*`), "attempt to index a $1 value"},
	{regexp.MustCompile(`cannot perform \w+ operation between (?:number and (\w+)|(\w+) and \w+)$`), "attempt to perform arithmetic on a $1$2 value"},
	{regexp.MustCompile(`(bad argument #\d+ to) (\w+) `), "$1 '$2' "},
}

// isPanic reports whether gopher-lua has recovered a panic of Go, after which its state is in doubt.
func isPanic(err error) bool {
	e, ok := errors.AsType[*lua.ApiError](err)
	return ok && e.Type == lua.ApiErrorPanic
}

// raised returns the value of an error of gopher-lua.
func raised(err error) lua.LValue {
	e, ok := errors.AsType[*lua.ApiError](err)
	if !ok {
		return lua.LString(err.Error())
	}
	const maxTranslated = 1 << 10
	text, ok := e.Object.(lua.LString)
	if !ok || len(text) > maxTranslated {
		return e.Object
	}
	for _, w := range wordings {
		text = lua.LString(w.from.ReplaceAllString(string(text), w.to))
	}
	return text
}
