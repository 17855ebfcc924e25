package script

import (
	"math"

	"github.com/tinylib/msgp/msgp"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/script/sandbox"
)

// maxPackedDepth is the depth below which cmsgpack packs tables as nil.
const maxPackedDepth = 16

func packMessage(f *sandbox.Frame) int {
	f.Any(1) // raises an error without arguments
	p := packer{Buffer: f.Machine().Buffer(), machine: f.Machine()}
	for i := 1; i <= f.Count(); i++ {
		p.value(f.Get(i), 0)
	}
	return f.Push(p.Value())
}

type packer struct {
	sandbox.Buffer
	machine *sandbox.Machine
}

func (p *packer) value(v sandbox.Value, depth int) {
	p.machine.Step(1)
	p.Grow(msgp.Float64Size)
	switch v := v.(type) {
	case sandbox.Bool:
		p.Bytes = msgp.AppendBool(p.Bytes, bool(v))
	case sandbox.String:
		p.Grow(msgp.StringPrefixSize + len(v))
		p.Bytes = msgp.AppendString(p.Bytes, string(v))
	case sandbox.Number:
		switch n := float64(v); {
		case n == float64(sandbox.Truncate(n)) && n >= 0:
			p.Bytes = msgp.AppendUint64(p.Bytes, uint64(n))
		case n == float64(sandbox.Truncate(n)):
			p.Bytes = msgp.AppendInt64(p.Bytes, int64(n))
		case n == float64(float32(n)) || math.IsInf(n, 0):
			p.Bytes = msgp.AppendFloat32(p.Bytes, float32(n))
		default:
			p.Bytes = msgp.AppendFloat64(p.Bytes, n)
		}
	case *sandbox.Table:
		if depth == maxPackedDepth {
			p.value(nil, depth)
			return
		}
		fields, length := p.machine.Shape(v)
		if fields == length {
			p.Bytes = msgp.AppendArrayHeader(p.Bytes, uint32(length))
			for i := range length {
				p.value(v.Item(i+1), depth+1)
			}
			return
		}
		p.Bytes = msgp.AppendMapHeader(p.Bytes, uint32(fields))
		p.machine.Each(v, func(key, value sandbox.Value) {
			p.value(key, depth+1)
			p.value(value, depth+1)
		})
	default:
		p.Bytes = msgp.AppendNil(p.Bytes)
	}
}

func unpackMessage(f *sandbox.Frame) (count int) {
	packed := f.Machine().Buffer()
	packed.Add(f.Text(1))
	u := unpacker{machine: f.Machine(), frame: f, rest: packed.Bytes}
	for len(u.rest) > 0 {
		f.Push(u.value(0))
		count++
	}
	return count
}

type unpacker struct {
	machine *sandbox.Machine
	frame   *sandbox.Frame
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

func (u *unpacker) value(depth int) sandbox.Value {
	u.machine.Step(1)
	if len(u.rest) == 0 {
		u.frame.Raise("Missing bytes in input.")
	}
	switch kind := msgp.NextType(u.rest); {
	case kind == msgp.NilType:
		u.rest = u.rest[1:]
		return nil
	case kind == msgp.BoolType:
		return sandbox.Bool(read(u, msgp.ReadBoolBytes))
	case kind == msgp.IntType:
		return sandbox.Number(read(u, msgp.ReadInt64Bytes))
	case kind == msgp.UintType:
		return sandbox.Number(read(u, msgp.ReadUint64Bytes))
	case kind == msgp.Float32Type, kind == msgp.Float64Type:
		return sandbox.Number(read(u, msgp.ReadFloat64Bytes))
	case kind == msgp.StrType:
		return u.machine.String(read(u, msgp.ReadStringZC))
	case kind == msgp.ArrayType && depth < maxDepth:
		t := u.machine.Table(0, 0)
		for i := range read(u, msgp.ReadArrayHeaderBytes) {
			u.machine.Set(t, sandbox.Number(i+1), u.value(depth+1))
		}
		return t
	case kind == msgp.MapType && depth < maxDepth:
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
