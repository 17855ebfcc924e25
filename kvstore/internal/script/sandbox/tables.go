package sandbox

import (
	"sort"

	lua "github.com/yuin/gopher-lua"
)

// tables returns the library table.
func (m *Machine) tables() Library {
	return Library{
		"concat": m.concatList, "insert": m.insert, "remove": m.remove, "sort": m.sort,
		"getn": func(l *lua.LState) int { return push(l, lua.LNumber(l.CheckTable(1).Len())) },
		"maxn": func(l *lua.LState) int {
			var highest lua.LNumber
			m.Each(l.CheckTable(1), func(key, _ lua.LValue) {
				n, _ := key.(lua.LNumber)
				highest = max(highest, n)
			})
			return push(l, highest)
		},
	}
}

func (m *Machine) concatList(l *lua.LState) int {
	t, separator, b := l.CheckTable(1), "", buffer{machine: m}
	if l.Get(2) != lua.LNil {
		separator = Text(l, 2)
	}
	for i, last := optional(l, 3, 1), optional(l, 4, t.Len()); i <= last; i++ {
		m.Step(1)
		text, ok := toText(rawGet(t, lua.LNumber(i)))
		if !ok {
			return Raise(l, "invalid value (%s) at index %d in table for 'concat'", rawGet(t, lua.LNumber(i)).Type(), i)
		}
		if b.add(text); i < last {
			b.add(separator)
		}
	}
	return push(l, b.value())
}

func (m *Machine) insert(l *lua.LState) int {
	t := l.CheckTable(1)
	position := t.Len() + 1
	switch l.GetTop() {
	case 2:
	case 3:
		end := position
		for position = integer(l, 2); end > position; end-- {
			m.Step(1)
			m.rawSet(l, t, lua.LNumber(end), rawGet(t, lua.LNumber(end-1)))
		}
	default:
		return Raise(l, "wrong number of arguments to 'insert'")
	}
	m.rawSet(l, t, lua.LNumber(position), l.Get(-1))
	return 0
}

func (m *Machine) remove(l *lua.LState) int {
	t := m.writable(l, l.CheckTable(1))
	length := t.Len()
	position := optional(l, 2, length)
	if position < 1 || position > length {
		return 0
	}
	m.Step((length - position) / 16)
	return push(l, t.Remove(position))
}

func (m *Machine) sort(l *lua.LState) int {
	t := m.writable(l, l.CheckTable(1))
	sort.Sort(sorter{m, l, t, l.OptFunction(2, nil), t.Len()})
	return 0
}

// sorter sorts a list in place. less may be nil.
type sorter struct {
	machine *Machine
	state   *lua.LState
	list    *lua.LTable
	less    *lua.LFunction
	length  int
}

func (s sorter) Len() int { return s.length }

func (s sorter) Less(i, j int) bool {
	s.machine.Step(1)
	a, b := s.list.RawGetInt(i+1), s.list.RawGetInt(j+1)
	if s.less == nil {
		return s.state.LessThan(a, b)
	}
	return lua.LVAsBool(call(s.state, s.less, a, b))
}

func (s sorter) Swap(i, j int) {
	a, b := s.list.RawGetInt(i+1), s.list.RawGetInt(j+1)
	s.list.RawSetInt(i+1, b)
	s.list.RawSetInt(j+1, a)
}
