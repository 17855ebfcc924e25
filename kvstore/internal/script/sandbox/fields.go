package sandbox

import (
	"math"

	lua "github.com/yuin/gopher-lua"
)

// This file reads and writes the fields of tables. gopher-lua keeps whole numbers in an array, so
// one ID as a key would take the memory of a list of that length. Such keys go to its map instead,
// and move to the array when the list reaches them.

// denseKeys is the highest key that is always in the array.
const denseKeys = 64

// sparse is a key in the map that gopher-lua would put into the array. Programs never see one.
type sparse struct{ lua.LNumber }

// deleted is the value of a sparse key that was set to nil. The key stays, so that next can go on
// from it.
type deleted struct{ *lua.LNilType }

// index returns a key that gopher-lua stores in an array without gaps, or 0 for other keys.
func index(key lua.LValue) int {
	if n, ok := key.(lua.LNumber); ok && n > 0 && n < lua.LNumber(lua.MaxArrayIndex) && float64(n) == math.Trunc(float64(n)) {
		return int(n)
	}
	return 0
}

// stored returns the form in which a table has a key, or would get it.
func stored(t *lua.LTable, key lua.LValue) lua.LValue {
	if i := index(key); i > denseKeys && t.RawGetInt(i) == lua.LNil {
		if s := (sparse{lua.LNumber(i)}); t.RawGetInt(i-1) == lua.LNil || t.RawGetH(s) != lua.LNil {
			return s
		}
	}
	return key
}

// rawGet returns a field without metamethods.
func rawGet(t *lua.LTable, key lua.LValue) lua.LValue {
	if v := t.RawGet(stored(t, key)); v != (deleted{}) {
		return v
	}
	return lua.LNil
}

// rawSet sets a field without metamethods.
func (m *Machine) rawSet(l *lua.LState, t *lua.LTable, key, value lua.LValue) {
	key = stored(m.writable(l, t), key)
	i := index(key)
	switch {
	case key != lua.LNil && t.RawGet(key) != lua.LNil:
		if _, ok := key.(sparse); ok && value == lua.LNil {
			value = deleted{}
		}
	case key != lua.LNil && value == lua.LNil:
		return
	case i == 0:
		m.Charge(fieldBytes)
	case i == 1 || t.RawGetInt(i-1) != lua.LNil:
		m.Charge(slotBytes)
	default:
		m.Charge(max(1, i-t.Len()) * slotBytes)
	}
	if l.RawSet(t, detached(key), detached(value)); value != lua.LNil {
		m.extend(t, i)
	}
}

// extend moves the sparse keys that follow an item of the array into the array.
func (m *Machine) extend(t *lua.LTable, last int) {
	for i := last + 1; i > denseKeys; i++ {
		key := sparse{lua.LNumber(i)}
		v := t.RawGetH(key)
		if v == lua.LNil {
			return
		}
		if t.RawSetH(key, lua.LNil); v == (deleted{}) {
			return
		}
		m.Charge(slotBytes)
		t.RawSetInt(i, v)
	}
}

// next returns the field after a key, or the first one after nil.
func (m *Machine) next(t *lua.LTable, key lua.LValue) (following, value lua.LValue) {
	if i := index(key); i > 0 && t.RawGetInt(i) == lua.LNil {
		switch s := (sparse{lua.LNumber(i)}); {
		case t.RawGetH(s) != lua.LNil:
			key = s
		case t.Len() == 0:
			key = lua.LNil
		default: // gopher-lua skips a field if table.remove has made the array shorter than the key
			key = lua.LNumber(min(i, t.Len()))
		}
	}
	for key, value = t.Next(key); value == (deleted{}); key, value = t.Next(key) {
		m.Step(1)
	}
	if s, ok := key.(sparse); ok {
		key = s.LNumber
	}
	return key, value
}

// get returns target[key], with metamethods.
func get(l *lua.LState, target, key lua.LValue) lua.LValue {
	for range lua.MaxTableGetLoop {
		t, isTable := target.(*lua.LTable)
		if isTable {
			if v := rawGet(t, key); v != lua.LNil {
				return v
			}
		}
		switch fallback := l.GetMetaField(target, "__index"); {
		case fallback.Type() == lua.LTFunction:
			return call(l, fallback, target, key)
		case fallback != lua.LNil:
			target = fallback
		case isTable:
			return lua.LNil
		default:
			Raise(l, "attempt to index a %s value", target.Type())
		}
	}
	Raise(l, "loop in gettable")
	return lua.LNil
}
