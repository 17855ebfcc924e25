package sandbox

import (
	"math"

	"github.com/tinylib/msgp/msgp"
	lua "github.com/yuin/gopher-lua"
)

// maxPackedDepth is the depth below which cmsgpack packs tables as nil.
const maxPackedDepth = 16

func (m *Machine) packMessage(l *lua.LState) int {
	l.CheckAny(1)
	b := buffer{machine: m}
	for i := 1; i <= l.GetTop(); i++ {
		b.addPacked(l.Get(i), 0)
	}
	return push(l, b.value())
}

func (b *buffer) addPacked(v lua.LValue, depth int) {
	b.machine.Step(1)
	b.grow(msgp.Float64Size)
	switch v := v.(type) {
	case lua.LBool:
		b.bytes = msgp.AppendBool(b.bytes, bool(v))
	case lua.LString:
		b.grow(msgp.StringPrefixSize + len(v))
		b.bytes = msgp.AppendString(b.bytes, string(v))
	case lua.LNumber:
		switch n := float64(v); {
		case n == float64(Truncate(n)) && n >= 0:
			b.bytes = msgp.AppendUint64(b.bytes, uint64(n))
		case n == float64(Truncate(n)):
			b.bytes = msgp.AppendInt64(b.bytes, int64(n))
		case n == float64(float32(n)) || math.IsInf(n, 0):
			b.bytes = msgp.AppendFloat32(b.bytes, float32(n))
		default:
			b.bytes = msgp.AppendFloat64(b.bytes, n)
		}
	case *lua.LTable:
		if depth == maxPackedDepth {
			b.addPacked(lua.LNil, depth)
			return
		}
		fields, length := b.machine.shape(v)
		header := msgp.AppendMapHeader
		if fields == length {
			header = msgp.AppendArrayHeader
		}
		b.bytes = header(b.bytes, uint32(fields))
		b.machine.Each(v, func(key, value lua.LValue) {
			if fields != length {
				b.addPacked(key, depth+1)
			}
			b.addPacked(value, depth+1)
		})
	default:
		b.bytes = msgp.AppendNil(b.bytes)
	}
}

func (m *Machine) unpackMessage(l *lua.LState) (count int) {
	packed := buffer{machine: m}
	packed.add(Text(l, 1))
	for u := (unpacker{m, l, packed.bytes}); len(u.rest) > 0; count++ {
		l.Push(u.value(0))
	}
	return count
}

type unpacker struct {
	machine *Machine
	state   *lua.LState
	rest    []byte
}

// read takes one item with a function of package msgp.
func read[T any](u *unpacker, f func([]byte) (T, []byte, error)) T {
	v, rest, err := f(u.rest)
	if err != nil {
		Raise(u.state, "Missing bytes in input.")
	}
	u.rest = rest
	return v
}

func (u *unpacker) value(depth int) lua.LValue {
	if u.machine.Step(1); len(u.rest) == 0 {
		Raise(u.state, "Missing bytes in input.")
	}
	switch kind := msgp.NextType(u.rest); {
	case kind == msgp.NilType:
		u.rest = u.rest[1:]
		return lua.LNil
	case kind == msgp.BoolType:
		return lua.LBool(read(u, msgp.ReadBoolBytes))
	case kind == msgp.IntType:
		return lua.LNumber(read(u, msgp.ReadInt64Bytes))
	case kind == msgp.UintType:
		return lua.LNumber(read(u, msgp.ReadUint64Bytes))
	case kind == msgp.Float32Type, kind == msgp.Float64Type:
		return lua.LNumber(read(u, msgp.ReadFloat64Bytes))
	case kind == msgp.StrType:
		return u.machine.String(read(u, msgp.ReadStringZC))
	case kind == msgp.ArrayType && depth < maxJSONDepth:
		t := u.machine.Table(0)
		for i := range read(u, msgp.ReadArrayHeaderBytes) {
			u.machine.rawSet(u.state, t, lua.LNumber(i+1), u.value(depth+1))
		}
		return t
	case kind == msgp.MapType && depth < maxJSONDepth:
		t := u.machine.Table(0)
		for range read(u, msgp.ReadMapHeaderBytes) {
			u.machine.rawSet(u.state, t, u.value(depth+1), u.value(depth+1))
		}
		return t
	default:
		Raise(u.state, "Bad data format in input.")
		return lua.LNil
	}
}
