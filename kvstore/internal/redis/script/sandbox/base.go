package sandbox

import (
	"errors"
	"strconv"
	"strings"
)

// maxResults limits the results of a native function.
const maxResults = 8000

// base returns the global functions.
func (m *Machine) base() Library {
	next := &Function{native: m.nextField}
	following := &Function{native: nextItem}
	return Library{
		"pairs":          func(f *Frame) int { return f.Push(next, f.table(), nil) },
		"ipairs":         func(f *Frame) int { return f.Push(following, f.table(), Number(0)) },
		"collectgarbage": func(f *Frame) int { return f.Push(Number(0)) },
		"type":           func(f *Frame) int { return f.Push(String(TypeOf(f.Any(1)))) },
		"rawequal":       func(f *Frame) int { return f.Push(Bool(f.Any(1) == f.Any(2))) },
		"rawget":         func(f *Frame) int { return f.Push(f.table().Get(f.Any(2))) },
		"rawset":         m.rawSet,
		"next":           m.nextField,
		"assert":         assert,
		"error":          m.raise,
		"pcall":          m.pcall,
		"xpcall":         m.xpcall,
		"loadstring":     m.loadString,
		"getmetatable":   m.getMetatable,
		"setmetatable":   m.setMetatable,
		"tonumber":       convertToNumber,
		"tostring":       m.convertToString,
		"select":         selectArguments,
		"unpack":         m.unpack,
	}
}

func (m *Machine) nextField(f *Frame) int {
	e := m.next(f.table(), f.Get(2))
	if e.key == nil {
		return f.Push(nil)
	}
	return f.Push(e.key, e.value)
}

// nextItem is the iterator of ipairs.
func nextItem(f *Frame) int {
	i := f.Integer(2) + 1
	if v := f.table().Item(i); v != nil {
		return f.Push(Number(i), v)
	}
	return 0
}

func (m *Machine) rawSet(f *Frame) int {
	t := f.table()
	key := f.Any(2)
	value := f.Any(3)
	m.checkWritable(t)
	m.Set(t, key, value)
	return f.Push(t)
}

func assert(f *Frame) int {
	switch {
	case isTrue(f.Any(1)):
		return f.Count()
	case f.Get(2) == nil:
		return f.Raise("assertion failed!")
	default:
		return f.Raise("%s", f.Text(2))
	}
}

// raise implements error.
func (m *Machine) raise(f *Frame) int {
	level := f.Optional(2, 1)
	if text, ok := ToText(f.Get(1)); ok && level > 0 {
		m.throwText(level, text)
	}
	m.Throw(f.Get(1))
	return 0
}

// try calls the first argument with the others. If that succeeds, the frame has true and the results.
func (m *Machine) try(f *Frame) *Failure {
	failure := m.protect(func() { m.invoke(f.base, origin{}) })
	if failure != nil {
		m.setTop(f.base)
		return failure
	}
	m.push(nil)
	copy(m.stack[f.base+1:], m.stack[f.base:])
	m.stack[f.base] = Bool(true)
	return nil
}

// pcall returns the text of an error of redis.call, as in Redis 7.
func (m *Machine) pcall(f *Frame) int {
	f.Any(1)
	failure := m.try(f)
	if failure == nil {
		return f.Count()
	}
	if t, ok := failure.Value.(*Table); ok {
		text := m.get(t, String("err"), origin{})
		if isText(text) {
			return f.Push(Bool(false), text)
		}
		return f.Push(Bool(false), t, text) // Redis leaves the field behind as a third result
	}
	return f.Push(Bool(false), failure.Value)
}

// xpcall also passes the errors of the handler to the handler.
func (m *Machine) xpcall(f *Frame) int {
	const maxAttempts = 200
	handler, isFunction := f.Any(2).(*Function)
	m.setTop(f.base + 1)
	failure := m.try(f)
	if failure == nil {
		return f.Count()
	}
	for attempt := 0; isFunction && attempt < maxAttempts; attempt++ {
		f.Push(handler, failure.Value)
		failure = m.try(f)
		if failure == nil {
			return f.Push(Bool(false), f.Get(2))
		}
	}
	return f.Push(Bool(false), String("error in error handling"))
}

func (m *Machine) loadString(f *Frame) int {
	const compilerFactor = 256
	source := f.Text(1)
	name := source
	if f.Get(2) != nil {
		name = f.Text(2)
	}
	m.Charge(functionBytes + min(len(source), MaxSource)*compilerFactor)
	m.Step(len(source) * stepsPerClock / 8)
	p, err := Compile(chunkName(name), source)
	if err != nil {
		return f.Push(nil, String(err.Error()))
	}
	m.Charge(p.Size)
	return f.Push(&Function{prototype: p.main})
}

// chunkName returns what stands before the line in the errors of a loaded string.
func chunkName(name string) string {
	const maxName, maxExcerpt = 59, 43
	if strings.HasPrefix(name, "=") || strings.HasPrefix(name, "@") {
		return name[1:min(len(name), 1+maxName)]
	}
	excerpt := name[:min(len(name), maxExcerpt)]
	if end := strings.IndexAny(excerpt, "\r\n"); end >= 0 {
		excerpt = excerpt[:end]
	}
	if len(excerpt) < len(name) {
		excerpt += "..."
	}
	return `[string "` + excerpt + `"]`
}

func (m *Machine) getMetatable(f *Frame) int {
	metatable := m.metatable(f.Any(1))
	if metatable == nil {
		return f.Push(nil)
	}
	if substitute := metatable.Get(String("__metatable")); substitute != nil {
		return f.Push(substitute)
	}
	return f.Push(metatable)
}

func (m *Machine) setMetatable(f *Frame) int {
	t := f.table()
	metatable, isTable := f.Get(2).(*Table)
	if f.Count() < 2 || (!isTable && f.Get(2) != nil) {
		f.BadArgument(2, "nil or table expected")
	}
	if m.metamethod(t, String("__metatable")) != nil {
		return f.Raise("cannot change a protected metatable")
	}
	m.checkWritable(t)
	t.metatable = metatable
	return f.Push(t)
}

func convertToNumber(f *Frame) int {
	var n float64
	var ok bool
	base := f.Optional(2, 10)
	if base == 10 {
		n, ok = ToNumber(f.Any(1))
	} else {
		digits := f.Text(1)
		if base < 2 || base > 36 {
			f.BadArgument(2, "base out of range")
		}
		n, ok = parseUnsigned(digits, base)
	}
	if !ok {
		return f.Push(nil)
	}
	return f.Push(Number(n))
}

// parseUnsigned accepts what strtoul of C does, between spaces. A negative number wraps around.
func parseUnsigned(s string, base int) (float64, bool) {
	const maxLength = 1 << 10
	if len(s) > maxLength {
		return 0, false
	}
	s, _, _ = strings.Cut(s, "\x00")
	digits, negative := strings.CutPrefix(strings.ToLower(strings.Trim(s, Spaces)), "-")
	if !negative {
		digits = strings.TrimPrefix(digits, "+")
	}
	if base == 16 {
		digits = strings.TrimPrefix(digits, "0x")
	}
	n, err := strconv.ParseUint(digits, base, 64)
	if errors.Is(err, strconv.ErrRange) { // n is the maximum, and the rest is unchecked
		return float64(n), strings.Trim(digits, "0123456789abcdefghijklmnopqrstuvwxyz"[:base]) == ""
	}
	if negative {
		n = -n
	}
	return float64(n), err == nil
}

func (m *Machine) convertToString(f *Frame) int {
	v := f.Any(1)
	if method := m.metamethod(v, String("__tostring")); method != nil {
		return f.Push(m.call(method, v))
	}
	if _, isString := v.(String); isString {
		return f.Push(v)
	}
	return f.Push(m.String([]byte(Describe(v))))
}

// selectArguments implements select. Its results are the last of its arguments.
func selectArguments(f *Frame) int {
	count := f.Count() - 1
	if s, ok := f.Get(1).(String); ok && strings.HasPrefix(string(s), "#") {
		return f.Push(Number(count))
	}
	first := f.Integer(1)
	if first < 0 {
		first += count + 1
	}
	if first < 1 {
		f.BadArgument(1, "index out of range")
	}
	return max(0, count-first+1)
}

func (m *Machine) unpack(f *Frame) int {
	t := f.table()
	first := f.Optional(2, 1)
	last := f.Optional(3, t.length())
	if last-first >= maxResults {
		return f.Raise("too many results to unpack")
	}
	for i := first; i <= last; i++ {
		m.Step(1)
		f.Push(t.Item(i))
	}
	return max(0, last-first+1)
}
