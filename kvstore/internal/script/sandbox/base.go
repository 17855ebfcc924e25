package sandbox

import (
	"context"
	"maps"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

const (
	maxResults = 8000
	// maxProtected limits how calls of pcall nest. Each level has a stack of its own, and those after
	// freeThreads are charged once in a run.
	maxProtected = 16
	freeThreads  = 3
	threadBytes  = 2 << 20
)

// borrowed returns functions of a library of gopher-lua that neither allocate nor loop.
func borrowed(open lua.LGFunction, names ...string) Library {
	l := lua.NewState(lua.Options{SkipOpenLibs: true, CallStackSize: 4, RegistrySize: 128})
	all, _ := call(l, l.NewFunction(open)).(*lua.LTable)
	some := Library{}
	for _, name := range names {
		if f, ok := all.RawGetString(name).(*lua.LFunction); ok {
			some[name] = f.GFunction
		}
	}
	return some
}

var borrowedBase = borrowed(lua.OpenBase, "getmetatable", "rawequal", "select", "type")

// base returns the global functions.
func (m *Machine) base() Library {
	next := m.state.NewFunction(func(l *lua.LState) int {
		if key, value := m.next(l.CheckTable(1), l.Get(2)); key != lua.LNil {
			return push(l, key, value)
		}
		return push(l, lua.LNil)
	})
	following := m.state.NewFunction(func(l *lua.LState) int {
		i := integer(l, 2) + 1
		if v := rawGet(l.CheckTable(1), lua.LNumber(i)); v != lua.LNil {
			return push(l, lua.LNumber(i), v)
		}
		return 0
	})
	functions := Library{
		"pairs":          func(l *lua.LState) int { return push(l, next, l.CheckTable(1), lua.LNil) },
		"ipairs":         func(l *lua.LState) int { return push(l, following, l.CheckTable(1), lua.LNumber(0)) },
		"collectgarbage": func(l *lua.LState) int { return push(l, lua.LNumber(0)) },
		"next":           next.GFunction,
		"rawget":         func(l *lua.LState) int { return push(l, rawGet(l.CheckTable(1), l.CheckAny(2))) },
		"rawset": func(l *lua.LState) int {
			m.rawSet(l, l.CheckTable(1), l.CheckAny(2), l.CheckAny(3))
			return push(l, l.Get(1))
		},
		"assert": m.assert, "error": m.raise, "pcall": m.pcall, "xpcall": m.xpcall, "loadstring": m.loadString,
		"setmetatable": m.setMetatable, "tonumber": convertToNumber, "tostring": m.convertToString, "unpack": m.unpack,
	}
	maps.Copy(functions, borrowedBase)
	return functions
}

func (m *Machine) assert(l *lua.LState) int {
	switch {
	case lua.LVAsBool(l.CheckAny(1)):
		return l.GetTop()
	case l.Get(2) == lua.LNil:
		return Raise(l, "assertion failed!")
	default:
		m.Charge(2 * len(Text(l, 2)))
		return Raise(l, "%s", Text(l, 2))
	}
}

// raise implements error. All levels above 0 add the current line.
func (m *Machine) raise(l *lua.LState) int {
	if text, ok := toText(l.Get(1)); ok {
		m.Charge(2 * len(text))
		l.Error(lua.LString(text), min(optional(l, 2, 1), currentLine(l), 1))
	}
	l.Error(l.Get(1), 0)
	return 0
}

// untracedCall calls its first argument with the others.
var untracedCall = &lua.LFunction{IsG: true, GFunction: func(l *lua.LState) int {
	defer skipTraceback()
	l.Call(l.GetTop()-1, lua.MultRet)
	return l.GetTop()
}}

// protected calls the function on the stack with all values above it. It leaves the results on the
// stack, or returns false and the error. The function runs on another thread, because an error in
// gopher-lua detaches all closures of its thread from their variables.
func (m *Machine) protected(l *lua.LState) (failure lua.LValue, ok bool) {
	switch {
	case m.depth == maxProtected:
		Raise(l, "stack overflow")
	case m.depth >= m.paidThreads:
		m.Charge(threadBytes)
		m.paidThreads++
	}
	if m.depth == len(m.threads) {
		thread, cancel := m.state.NewThread()
		cancel()
		thread.SetContext(meter{context.Background(), m})
		m.threads = append(m.threads, thread)
	}
	thread, args := m.threads[m.depth], l.GetTop()
	thread.SetTop(0)
	thread.Push(untracedCall)
	l.XMoveTo(thread, args)
	m.depth++
	err := thread.PCall(args, lua.MultRet, nil)
	if m.depth--; m.aborted != nil {
		m.Abort(m.aborted)
	}
	if isPanic(err) {
		panic(err)
	} else if err != nil {
		failure = raised(err)
		m.Step(stepsPerClock)
		m.Charge(stringBytes + len(lua.LVAsString(failure)))
		return failure, false
	}
	l.Push(lua.LTrue)
	thread.XMoveTo(l, thread.GetTop())
	return nil, true
}

// pcall returns the text of an error of redis.call, as in Redis 7.
func (m *Machine) pcall(l *lua.LState) int {
	l.CheckAny(1)
	failure, ok := m.protected(l)
	if ok {
		return l.GetTop()
	}
	if t, ok := failure.(*lua.LTable); ok && t.RawGetString("err").Type() == lua.LTString {
		failure = t.RawGetString("err")
	}
	return push(l, lua.LFalse, failure)
}

func (m *Machine) xpcall(l *lua.LState) int {
	handler := l.CheckAny(2)
	l.SetTop(1)
	if failure, ok := m.protected(l); !ok {
		return push(l, lua.LFalse, call(l, handler, failure))
	}
	return l.GetTop()
}

func (m *Machine) loadString(l *lua.LState) int {
	const compilerFactor = 256
	source := Text(l, 1)
	m.Charge(functionBytes + min(len(source), MaxSource)*compilerFactor)
	m.Step(len(source) * stepsPerClock / 8)
	p, err := Compile("string", source)
	if err != nil {
		return push(l, lua.LNil, lua.LString(err.Error()))
	}
	m.Charge(p.Size)
	return push(l, m.function(p))
}

func (m *Machine) setMetatable(l *lua.LState) int {
	t := m.writable(l, l.CheckTable(1))
	l.CheckTypes(2, lua.LTNil, lua.LTTable)
	if l.GetMetaField(t, "__metatable") != lua.LNil {
		return Raise(l, "cannot change a protected metatable")
	}
	t.Metatable = l.Get(2)
	return push(l, t)
}

func convertToNumber(l *lua.LState) int {
	base := optional(l, 2, 10)
	if base == 10 {
		if n, ok := toNumber(l.CheckAny(1)); ok {
			return push(l, lua.LNumber(n))
		}
		return push(l, lua.LNil)
	}
	if base < 2 || base > 36 {
		l.ArgError(2, "base out of range")
	}
	digits := strings.TrimSpace(Text(l, 1))
	if base == 16 {
		digits = strings.TrimPrefix(strings.TrimPrefix(digits, "0x"), "0X")
	}
	if n, err := strconv.ParseUint(digits[:min(len(digits), 128)], base, 64); err == nil {
		return push(l, lua.LNumber(n))
	}
	return push(l, lua.LNil)
}

func (m *Machine) convertToString(l *lua.LState) int {
	m.Charge(stringBytes)
	if text, ok := toText(l.CheckAny(1)); ok {
		return push(l, lua.LString(text))
	}
	return push(l, l.ToStringMeta(l.Get(1)))
}

func (m *Machine) unpack(l *lua.LState) int {
	t := l.CheckTable(1)
	first, last := optional(l, 2, 1), optional(l, 3, t.Len())
	if last-first >= maxResults {
		return Raise(l, "too many results to unpack")
	}
	for i := first; i <= last; i++ {
		m.Step(1)
		l.Push(rawGet(t, lua.LNumber(i)))
	}
	return max(0, last-first+1)
}
