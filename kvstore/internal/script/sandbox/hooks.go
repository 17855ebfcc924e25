package sandbox

import (
	"unsafe"

	lua "github.com/yuin/gopher-lua"
)

// The names of the hooks. No program can spell them.
const (
	hookConcat  = "(concat)"
	hookSet     = "(set)"
	hookTable   = "(table)"
	hookKey     = "(key)"
	hookGet     = "(get)"
	hookClosure = "(closure)"
	hookBound   = "(bound)"
)

// The memory of values in gopher-lua, with room for growth.
const (
	tableBytes  = 768
	slotBytes   = 48
	stringBytes = 32
	// A field is in two maps and a list. A number from the stack keeps a block of this size alive.
	fieldBytes = 256
)

const readOnly = "Attempt to modify a readonly table"

func (m *Machine) hooks() Library {
	return Library{
		hookConcat: m.concat,
		hookSet:    m.assign,
		hookGet:    func(l *lua.LState) int { return push(l, get(l, l.Get(1), l.Get(2))) },
		hookTable:  m.construct,
		hookKey: func(l *lua.LState) int {
			i := index(l.Get(1))
			if i > denseKeys {
				return push(l, sparse{lua.LNumber(i)})
			}
			m.Charge(i * slotBytes)
			return 1
		},
		hookClosure: func(l *lua.LState) int {
			m.Charge((1 + len(l.CheckFunction(1).Upvalues)) * fieldBytes)
			return 1
		},
		hookBound: func(l *lua.LState) int {
			n, ok := toNumber(l.Get(1))
			if !ok {
				return Raise(l, "'for' limit must be a number")
			}
			return push(l, lua.LNumber(n))
		},
	}
}

// construct finishes a constructor. It takes the table, the numbers of its keys and of its items, and
// further items.
func (m *Machine) construct(l *lua.LState) int {
	const fixed = 3
	t, keys, items := l.CheckTable(1), l.CheckInt(2), l.CheckInt(3)
	m.Charge(tableBytes + (keys+items)*fieldBytes + (l.GetTop()-fixed)*slotBytes)
	for i := fixed + 1; i <= l.GetTop(); i++ {
		items++
		t.RawSetInt(items, detached(l.Get(i)))
	}
	if keys > 0 {
		for i := denseKeys + 1; i <= items; i++ { // an item replaces the field with its key
			t.RawSetH(sparse{lua.LNumber(i)}, lua.LNil)
		}
		m.extend(t, t.Len())
	}
	return push(l, t)
}

// Table returns a new table, with room for a list of this length.
func (m *Machine) Table(length int) *lua.LTable {
	m.Charge(tableBytes + length*slotBytes)
	return m.state.CreateTable(length, 1)
}

// String returns a copy of the bytes.
func (m *Machine) String(b []byte) lua.LValue {
	m.Charge(stringBytes + len(b))
	return lua.LString(b)
}

// writable returns a table, or raises an error if programs may not change it.
func (m *Machine) writable(l *lua.LState, t *lua.LTable) *lua.LTable {
	if m.frozen[t] {
		Raise(l, readOnly)
	}
	return t
}

// detached moves a number out of its block.
func detached(v lua.LValue) lua.LValue {
	if n, ok := v.(lua.LNumber); ok {
		return n
	}
	return v
}

// assign implements t[k] = v.
func (m *Machine) assign(l *lua.LState) int {
	target, key, value := l.Get(1), l.Get(2), l.Get(3)
	for range lua.MaxTableGetLoop {
		t, isTable := target.(*lua.LTable)
		if !isTable {
			return Raise(l, "attempt to index a %s value", target.Type())
		}
		target = lua.LNil
		if meta, ok := t.Metatable.(*lua.LTable); ok && rawGet(t, key) == lua.LNil {
			target = meta.RawGetString("__newindex")
		}
		switch target.Type() {
		case lua.LTNil:
			m.rawSet(l, t, key, value)
			return 0
		case lua.LTFunction:
			call(l, target, t, key, value)
			return 0
		}
	}
	return Raise(l, "loop in settable")
}

// concat implements the operator "..", from right to left.
func (m *Machine) concat(l *lua.LState) int {
	for last := l.GetTop(); last > 1; last = l.GetTop() {
		first := last + 1
		for first > 1 && lua.LVCanConvToString(l.Get(first-1)) {
			first--
		}
		if first < last {
			l.Replace(first, m.join(l, first, last))
			l.SetTop(first)
			continue
		}
		a, b := l.Get(last-1), l.Get(last)
		method := l.GetMetaField(a, "__concat")
		if method == lua.LNil {
			method = l.GetMetaField(b, "__concat")
		}
		if method == lua.LNil {
			if lua.LVCanConvToString(a) {
				a = b
			}
			return Raise(l, "attempt to concatenate a %s value", a.Type())
		}
		l.Replace(last-1, call(l, method, a, b))
		l.Pop(1)
	}
	return 1
}

// join joins strings on the stack. It extends the last long result in place, so that s = s .. x in
// a loop takes linear memory.
func (m *Machine) join(l *lua.LState, first, last int) lua.LValue {
	const long = 256
	b, head := buffer{machine: m}, Text(l, first)
	if len(head) == len(m.joined) && unsafe.StringData(head) == unsafe.SliceData(m.joined) {
		b.bytes = m.joined
	} else {
		size := 0
		for i := first; i <= last; i++ {
			text, _ := l.Get(i).(lua.LString)
			size += len(text)
		}
		b.grow(size)
		b.add(head)
	}
	for i := first + 1; i <= last; i++ {
		b.add(Text(l, i))
	}
	if len(b.bytes) >= long {
		m.joined = b.bytes
	}
	return b.value()
}
