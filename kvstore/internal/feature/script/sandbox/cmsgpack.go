package sandbox

import (
	"math"

	"github.com/tinylib/msgp/msgp"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/script/number"
)

// maxPackedDepth is the depth below which cmsgpack packs tables as nil.
const maxPackedDepth = 16

func (m *Machine) packMessage(f *Frame) int {
	f.value(1)
	b := buffer{machine: m}
	for i := 1; i <= f.Count(); i++ {
		b.addPacked(f.Get(i), 0)
	}
	return f.Push(b.value())
}

func (b *buffer) addPacked(v Value, depth int) {
	b.machine.Step(1)
	b.grow(msgp.Float64Size)
	switch v := v.(type) {
	case Bool:
		b.bytes = msgp.AppendBool(b.bytes, bool(v))
	case String:
		b.grow(msgp.StringPrefixSize + len(v))
		b.bytes = msgp.AppendString(b.bytes, string(v))
	case Number:
		switch n := float64(v); {
		case n == float64(number.Truncate(n)) && n >= 0:
			b.bytes = msgp.AppendUint64(b.bytes, uint64(n))
		case n == float64(number.Truncate(n)):
			b.bytes = msgp.AppendInt64(b.bytes, int64(n))
		case n == float64(float32(n)) || math.IsInf(n, 0):
			b.bytes = msgp.AppendFloat32(b.bytes, float32(n))
		default:
			b.bytes = msgp.AppendFloat64(b.bytes, n)
		}
	case *Table:
		if depth == maxPackedDepth {
			b.addPacked(nil, depth)
			return
		}
		fields, length := b.machine.shape(v)
		if fields == length {
			b.bytes = msgp.AppendArrayHeader(b.bytes, uint32(length))
			for i := range length {
				b.addPacked(v.Item(i+1), depth+1)
			}
			return
		}
		b.bytes = msgp.AppendMapHeader(b.bytes, uint32(fields))
		b.machine.Each(v, func(key, value Value) {
			b.addPacked(key, depth+1)
			b.addPacked(value, depth+1)
		})
	default:
		b.bytes = msgp.AppendNil(b.bytes)
	}
}

func (m *Machine) unpackMessage(f *Frame) (count int) {
	packed := buffer{machine: m}
	packed.add(f.Text(1))
	for u := (unpacker{m, f, packed.bytes}); len(u.rest) > 0; count++ {
		f.Push(u.value(0))
	}
	return count
}

type unpacker struct {
	machine *Machine
	frame   *Frame
	rest    []byte
}

// read takes one item with a function of package msgp.
func read[T any](u *unpacker, f func([]byte) (T, []byte, error)) T {
	v, rest, err := f(u.rest)
	if err != nil {
		u.frame.Raise("Missing bytes in input.")
	}
	u.rest = rest
	return v
}

func (u *unpacker) value(depth int) Value {
	if u.machine.Step(1); len(u.rest) == 0 {
		u.frame.Raise("Missing bytes in input.")
	}
	switch kind := msgp.NextType(u.rest); {
	case kind == msgp.NilType:
		u.rest = u.rest[1:]
		return nil
	case kind == msgp.BoolType:
		return Bool(read(u, msgp.ReadBoolBytes))
	case kind == msgp.IntType:
		return Number(read(u, msgp.ReadInt64Bytes))
	case kind == msgp.UintType:
		return Number(read(u, msgp.ReadUint64Bytes))
	case kind == msgp.Float32Type, kind == msgp.Float64Type:
		return Number(read(u, msgp.ReadFloat64Bytes))
	case kind == msgp.StrType:
		return u.machine.String(read(u, msgp.ReadStringZC))
	case kind == msgp.ArrayType && depth < maxJSONDepth:
		t := u.machine.Table(0, 0)
		for i := range read(u, msgp.ReadArrayHeaderBytes) {
			u.machine.Set(t, Number(i+1), u.value(depth+1))
		}
		return t
	case kind == msgp.MapType && depth < maxJSONDepth:
		t := u.machine.Table(0, 0)
		for range read(u, msgp.ReadMapHeaderBytes) {
			u.machine.Set(t, u.value(depth+1), u.value(depth+1))
		}
		return t
	default:
		u.frame.Raise("Bad data format in input.")
		return nil
	}
}
