package script

import (
	"encoding/binary"
	"iter"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/script/sandbox"
)

// structField is an item in a format of the library struct.
type structField struct {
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
func fields(f *sandbox.Frame) iter.Seq[structField] {
	return func(yield func(structField) bool) {
		item := structField{align: 1}
		for format := f.Text(1); format != ""; {
			f.Machine().Step(1)
			item.letter = format[0]
			size, rest, valid := cutSize(item.letter, format[1:])
			format = rest
			if !valid {
				f.BadArgument(1, "invalid format option '"+string(item.letter)+"'")
			}
			item.size = size
			switch item.letter {
			case ' ':
				continue
			case '!':
				item.align = size
			case '<', '>', '=':
				item.bigEndian = item.letter == '>'
			default:
				if !yield(item) {
					return
				}
			}
		}
	}
}

// cutSize returns the size for a letter of a format, from the digits after it or by default. rest is
// the format after these digits.
func cutSize(letter byte, format string) (size int, rest string, valid bool) {
	rest = strings.TrimLeft(format, "0123456789")
	digits := format[:len(format)-len(rest)]
	takesSize := strings.IndexByte("iIc!", letter) >= 0
	if digits == "" || !takesSize {
		size, valid = fieldSizes[letter]
		return size, format, valid
	}
	n, err := strconv.ParseInt(digits, 10, 30)
	if err != nil {
		return 0, rest, false
	}
	valid = letter == 'c' || (n > 0 && n <= 8)
	return int(n), rest, valid
}

// padding returns the number of bytes before the field, if the last one ends at this offset.
func (item structField) padding(offset int) int {
	if item.letter == 'c' || item.size == 0 {
		return 0
	}
	unit := min(item.size, item.align)
	return (unit - offset%unit) % unit
}

func (item structField) encode(n float64) string {
	bits := sandbox.Unsigned(n)
	switch item.letter {
	case 'f':
		bits = uint64(math.Float32bits(float32(n)))
	case 'd':
		bits = math.Float64bits(n)
	}
	b := binary.LittleEndian.AppendUint64(nil, bits)[:item.size]
	if item.bigEndian {
		slices.Reverse(b)
	}
	return string(b)
}

func (item structField) decode(data string) sandbox.Number {
	var b [8]byte
	copy(b[:], data)
	if item.bigEndian {
		slices.Reverse(b[:item.size])
	}
	bits := binary.LittleEndian.Uint64(b[:])
	switch {
	case item.letter == 'f':
		return sandbox.Number(math.Float32frombits(uint32(bits)))
	case item.letter == 'd':
		return sandbox.Number(math.Float64frombits(bits))
	case 'a' <= item.letter && item.letter <= 'z': // signed
		unused := 64 - 8*item.size
		return sandbox.Number(int64(bits<<unused) >> unused)
	default:
		return sandbox.Number(bits)
	}
}

func packStruct(f *sandbox.Frame) int {
	b := f.Machine().Buffer()
	arg := 1
	for item := range fields(f) {
		for range item.padding(len(b.Bytes)) {
			b.AddByte(0)
		}
		if item.letter == 'x' { // it takes no argument
			b.AddByte(0)
			continue
		}
		arg++
		switch item.letter {
		case 's':
			b.Add(f.Text(arg))
			b.AddByte(0)
		case 'c':
			s := f.Text(arg)
			if len(s) < item.size {
				f.BadArgument(arg, "string too short")
			} else if item.size > 0 {
				s = s[:item.size]
			}
			b.Add(s)
		default:
			b.Add(item.encode(f.Number(arg)))
		}
	}
	return f.Push(b.Value())
}

func unpackStruct(f *sandbox.Frame) int {
	data := f.Text(2)
	offset := f.Optional(3, 1) - 1
	args := f.Count()
	if offset < 0 {
		f.BadArgument(3, "offset must be 1 or greater")
	}
	for item := range fields(f) {
		offset += item.padding(offset)
		switch {
		case item.letter == 's':
			item.size = 1 + strings.IndexByte(data[min(offset, len(data)):], 0)
			f.Machine().Step(item.size / sandbox.BytesPerStep)
			if item.size == 0 {
				return f.Raise("unfinished string in data")
			}
		case item.size == 0: // the value before is the length
			if _, ok := f.Get(f.Count()).(sandbox.Number); !ok || f.Count() == args {
				return f.Raise("format 'c0' needs a previous size")
			}
			item.size = f.Integer(f.Count())
			f.Pop()
		}
		if item.size < 0 || offset+item.size > len(data) {
			f.BadArgument(2, "data string too short")
		}
		value := data[offset : offset+item.size]
		switch item.letter {
		case 'x':
			// Padding has no value.
		case 's':
			f.Push(sandbox.String(value[:item.size-1]))
		case 'c':
			f.Push(sandbox.String(value))
		default:
			f.Push(item.decode(value))
		}
		offset += item.size
	}
	f.Push(sandbox.Number(offset + 1))
	return f.Count() - args
}

func sizeOfStruct(f *sandbox.Frame) int {
	size := 0
	for item := range fields(f) {
		if item.size == 0 {
			f.BadArgument(1, "options 'c0' and 's' have no fixed size")
		}
		size += item.padding(size) + item.size
	}
	return f.Push(sandbox.Number(size))
}
