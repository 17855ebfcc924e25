package sandbox

import (
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// These are the functions of the library string that take a pattern.

// origin returns the index at which find and match begin.
func origin(l *lua.LState, subject string) int {
	return max(0, min(len(subject), absolute(optional(l, 3, 1), subject)-1))
}

func (m *Machine) find(l *lua.LState) int {
	x, pattern := m.matcher(l), Text(l, 2)
	from := origin(l, x.subject)
	if lua.LVAsBool(l.Get(4)) || !strings.ContainsAny(pattern, "^$*+?.([%-") {
		m.Step((len(x.subject) + len(pattern)) / bytesPerStep)
		if i := strings.Index(x.subject[from:], pattern); i >= 0 {
			return push(l, lua.LNumber(from+i+1), lua.LNumber(from+i+len(pattern)))
		}
	} else if x.search(from) {
		return push(l, lua.LNumber(x.start+1), lua.LNumber(x.end)) + x.push(0)
	}
	return push(l, lua.LNil)
}

func (m *Machine) match(l *lua.LState) int {
	if x := m.matcher(l); x.search(origin(l, x.subject)) {
		return x.push(1)
	}
	return push(l, lua.LNil)
}

// matchAll implements gmatch, whose pattern has no anchor.
func (m *Machine) matchAll(l *lua.LState) int {
	m.Charge(tableBytes)
	x, from := m.matcher(l), 0
	x.pattern, x.anchored = Text(l, 2), false
	return push(l, l.NewFunction(func(l *lua.LState) int {
		if x.state = l; !x.search(from) {
			return 0
		}
		from = x.after()
		return x.push(1)
	}))
}

// substitute implements gsub.
func (m *Machine) substitute(l *lua.LState) int {
	x, b := m.matcher(l), buffer{machine: m}
	l.CheckTypes(3, lua.LTString, lua.LTNumber, lua.LTTable, lua.LTFunction)
	limit := optional(l, 4, len(x.subject)+1)
	if x.anchored {
		limit = min(limit, 1)
	}
	count, copied := 0, 0
	for from := 0; count < limit && x.search(from); from = x.after() {
		b.add(x.subject[copied:x.start])
		x.replace(&b, l.Get(3))
		count, copied = count+1, x.end
	}
	b.add(x.subject[copied:])
	return push(l, b.value(), lua.LNumber(count))
}

// replace adds what replaces the last match.
func (x *matcher) replace(b *buffer, with lua.LValue) {
	l := x.state
	var value lua.LValue
	switch with.Type() {
	case lua.LTTable:
		value = get(l, with, x.capture(0))
	case lua.LTFunction:
		l.Push(with)
		l.Call(x.push(1), 1)
		value = l.Get(-1)
		l.Pop(1)
	default:
		template, _ := toText(with)
		x.expand(b, template)
		return
	}
	text, ok := toText(value)
	if lua.LVIsFalse(value) {
		text = x.subject[x.start:x.end]
	} else if !ok {
		Raise(l, "invalid replacement value (a %s)", value.Type())
	}
	b.add(text)
}

// expand adds a template in which %1 stands for a capture.
func (x *matcher) expand(b *buffer, template string) {
	for {
		plain, rest, _ := strings.Cut(template, "%")
		if b.add(plain); rest == "" {
			return
		}
		switch x.machine.Step(1); {
		case rest[0] == '0':
			b.add(x.subject[x.start:x.end])
		case inClass(rest[0], 'd'):
			text, _ := toText(x.capture(int(rest[0] - '1')))
			b.add(text)
		default:
			b.addByte(rest[0])
		}
		template = rest[1:]
	}
}
