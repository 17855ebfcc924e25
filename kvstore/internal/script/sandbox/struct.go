package sandbox

import (
	"encoding/binary"
	"iter"
	"math"
	"slices"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// field is an item in a format of the library struct.
type field struct {
	letter      byte
	size, align int
	bigEndian   bool
}

// fieldSizes has the default size for each letter.
var fieldSizes = map[byte]int{
	'b': 1, 'B': 1, 'h': 2, 'H': 2, 'i': 4, 'I': 4, 'l': 8, 'L': 8, 'T': 8, 'f': 4, 'd': 8, 'x': 1, 'c': 1, 's': 0,
	'!': 8, '<': 0, '>': 0, '=': 0, ' ': 0,
}

// fields returns the fields of the format in the first argument.
func (m *Machine) fields(l *lua.LState) iter.Seq[field] {
	return func(yield func(field) bool) {
		f := field{align: 1}
		for format := Text(l, 1); format != ""; {
			m.Step(1)
			f.letter, format = format[0], format[1:]
			size, known := fieldSizes[f.letter]
			if rest := strings.TrimLeft(format, "0123456789"); len(rest) < len(format) && strings.IndexByte("iIc!", f.letter) >= 0 {
				n, err := strconv.ParseInt(format[:len(format)-len(rest)], 10, 30)
				size, format, known = int(n), rest, err == nil && (f.letter == 'c' || n > 0 && n <= 8)
			}
			if !known {
				l.ArgError(1, "invalid format option '"+string(f.letter)+"'")
			}
			switch f.size = size; f.letter {
			case ' ':
			case '!':
				f.align = size
			case '<', '>', '=':
				f.bigEndian = f.letter == '>'
			default:
				if !yield(f) {
					return
				}
			}
		}
	}
}

// padding returns the number of bytes before the field, if the last one ends at this offset.
func (f field) padding(offset int) int {
	if f.letter == 'c' || f.size == 0 {
		return 0
	}
	unit := min(f.size, f.align)
	return (unit - offset%unit) % unit
}

func (f field) encode(n float64) string {
	bits := uint64(Truncate(n))
	switch {
	case f.letter == 'f':
		bits = uint64(math.Float32bits(float32(n)))
	case f.letter == 'd':
		bits = math.Float64bits(n)
	case n >= math.MaxInt64 && n < math.MaxUint64:
		bits = uint64(n)
	}
	b := binary.LittleEndian.AppendUint64(nil, bits)[:f.size]
	if f.bigEndian {
		slices.Reverse(b)
	}
	return string(b)
}

func (f field) decode(data string) lua.LNumber {
	var b [8]byte
	if copy(b[:], data); f.bigEndian {
		slices.Reverse(b[:f.size])
	}
	switch bits, unused := binary.LittleEndian.Uint64(b[:]), 64-8*f.size; {
	case f.letter == 'f':
		return lua.LNumber(math.Float32frombits(uint32(bits)))
	case f.letter == 'd':
		return lua.LNumber(math.Float64frombits(bits))
	case inClass(f.letter, 'l'):
		return lua.LNumber(int64(bits<<unused) >> unused)
	default:
		return lua.LNumber(bits)
	}
}

func (m *Machine) packStruct(l *lua.LState) int {
	b, arg := buffer{machine: m}, 1
	for f := range m.fields(l) {
		for range f.padding(len(b.bytes)) {
			b.addByte(0)
		}
		switch arg++; f.letter {
		case 'x':
			b.addByte(0)
			arg--
		case 's':
			b.add(Text(l, arg))
			b.addByte(0)
		case 'c':
			s := Text(l, arg)
			if len(s) < f.size {
				l.ArgError(arg, "string too short")
			} else if f.size > 0 {
				s = s[:f.size]
			}
			b.add(s)
		default:
			b.add(f.encode(number(l, arg)))
		}
	}
	return push(l, b.value())
}

func (m *Machine) unpackStruct(l *lua.LState) int {
	data, offset, args := Text(l, 2), optional(l, 3, 1)-1, l.GetTop()
	if offset < 0 {
		l.ArgError(3, "offset must be 1 or greater")
	}
	for f := range m.fields(l) {
		offset += f.padding(offset)
		switch {
		case f.letter == 's':
			f.size = 1 + strings.IndexByte(data[min(offset, len(data)):], 0)
			if m.Step(f.size / bytesPerStep); f.size == 0 {
				return Raise(l, "unfinished string in data")
			}
		case f.size == 0: // the value before is the length
			if l.GetTop() == args || l.Get(-1).Type() != lua.LTNumber {
				return Raise(l, "format 'c0' needs a previous size")
			}
			f.size = integer(l, l.GetTop())
			l.Pop(1)
		}
		if f.size < 0 || offset+f.size > len(data) {
			l.ArgError(2, "data string too short")
		}
		switch value := data[offset : offset+f.size]; f.letter {
		case 'x':
		case 's':
			l.Push(lua.LString(value[:f.size-1]))
		case 'c':
			l.Push(lua.LString(value))
		default:
			l.Push(f.decode(value))
		}
		offset += f.size
	}
	l.Push(lua.LNumber(offset + 1))
	return l.GetTop() - args
}

func (m *Machine) sizeOfStruct(l *lua.LState) int {
	size := 0
	for f := range m.fields(l) {
		if f.size == 0 {
			l.ArgError(1, "options 'c0' and 's' have no fixed size")
		}
		size += f.padding(size) + f.size
	}
	return push(l, lua.LNumber(size))
}
