package sandbox

import (
	"math"
	"slices"
)

// strings returns the library string.
func (m *Machine) strings() Library {
	return Library{
		"byte": m.codes, "char": m.characters, "format": m.format, "rep": m.repeat,
		"find": m.find, "match": m.match, "gmatch": m.matchAll, "gfind": m.matchAll, "gsub": m.substitute,
		"len": func(f *Frame) int { return f.Push(Number(len(f.Text(1)))) },
		"sub": func(f *Frame) int {
			return f.Push(String(part(f.Text(1), f.Integer(2), f.Optional(3, -1))))
		},
		"lower":   m.edit(changeCase('A', 'Z')),
		"upper":   m.edit(changeCase('a', 'z')),
		"reverse": m.edit(slices.Reverse[[]byte]),
	}
}

// absolute returns a position that counts from 1. A negative one counts from the end.
func absolute(position int, s string) int {
	if position < 0 {
		return max(0, len(s)+position+1)
	}
	return position
}

// part returns the bytes between two positions, with both.
func part(s string, first, last int) string {
	first = max(1, absolute(first, s))
	last = min(len(s), absolute(last, s))
	if first > last {
		return ""
	}
	return s[first-1 : last]
}

// edit returns a function that changes a copy of its argument.
func (m *Machine) edit(change func([]byte)) Native {
	return func(f *Frame) int {
		b := m.Buffer()
		b.Add(f.Text(1))
		change(b.Bytes)
		return f.Push(b.Value())
	}
}

func changeCase(first, last byte) func([]byte) {
	return func(b []byte) {
		for i, c := range b {
			if first <= c && c <= last {
				b[i] ^= 'a' - 'A'
			}
		}
	}
}

func (m *Machine) codes(f *Frame) int {
	s := f.Text(1)
	first := absolute(f.Optional(2, 1), s)
	s = part(s, first, f.Optional(3, first))
	m.Step(len(s))
	if len(s) > maxResults {
		return f.Raise("string slice too long")
	}
	for i := range len(s) {
		f.Push(Number(s[i]))
	}
	return len(s)
}

func (m *Machine) characters(f *Frame) int {
	b := m.Buffer()
	for i := 1; i <= f.Count(); i++ {
		code := f.Integer(i)
		m.Step(1)
		if code < 0 || code > math.MaxUint8 {
			f.BadArgument(i, "invalid value")
		}
		b.AddByte(byte(code))
	}
	return f.Push(b.Value())
}

func (m *Machine) repeat(f *Frame) int {
	s := f.Text(1)
	count := max(0, f.Integer(2))
	size := int(min(float64(len(s))*float64(count), float64(m.limits.String+1)))
	b := m.Buffer()
	b.Grow(size)
	b.Add(s[:min(len(s), size)])
	for len(b.Bytes) < size {
		b.Bytes = append(b.Bytes, b.Bytes[:min(len(b.Bytes), size-len(b.Bytes))]...)
	}
	return f.Push(b.Value())
}
