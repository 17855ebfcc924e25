package sandbox

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// strings returns the library string.
func (m *Machine) strings() Library {
	return Library{
		"byte": m.codes, "char": m.characters, "format": m.format, "rep": m.repeat,
		"find": m.find, "match": m.match, "gmatch": m.matchAll, "gfind": m.matchAll, "gsub": m.substitute,
		"len": func(l *lua.LState) int { return push(l, lua.LNumber(len(Text(l, 1)))) },
		"sub": func(l *lua.LState) int {
			return push(l, lua.LString(part(Text(l, 1), integer(l, 2), optional(l, 3, -1))))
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
	first, last = max(1, absolute(first, s)), min(len(s), absolute(last, s))
	if first > last {
		return ""
	}
	return s[first-1 : last]
}

// edit returns a function that changes a copy of its argument.
func (m *Machine) edit(change func([]byte)) lua.LGFunction {
	return func(l *lua.LState) int {
		b := buffer{machine: m}
		b.add(Text(l, 1))
		change(b.bytes)
		return push(l, b.value())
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

func (m *Machine) codes(l *lua.LState) int {
	first := optional(l, 2, 1)
	s := part(Text(l, 1), first, optional(l, 3, first))
	if m.Step(len(s)); len(s) > maxResults {
		return Raise(l, "string slice too long")
	}
	for i := range len(s) {
		l.Push(lua.LNumber(s[i]))
	}
	return len(s)
}

func (m *Machine) characters(l *lua.LState) int {
	b := buffer{machine: m}
	for i := 1; i <= l.GetTop(); i++ {
		code := integer(l, i)
		if m.Step(1); code < 0 || code > math.MaxUint8 {
			l.ArgError(i, "invalid value")
		}
		b.addByte(byte(code))
	}
	return push(l, b.value())
}

func (m *Machine) repeat(l *lua.LState) int {
	s, count := Text(l, 1), max(0, integer(l, 2))
	m.chargeString(max(stringBytes, int(min(float64(len(s))*float64(count), MaxString+1))))
	return push(l, lua.LString(strings.Repeat(s, count)))
}

// directive matches what follows a percent sign: flags, width, precision and verb.
var directive = regexp.MustCompile(`(?s)^([-+ #0]{0,5})(\d{0,2})(\.\d{0,2})?(.?)`)

func (m *Machine) format(l *lua.LState) int {
	b, rest := buffer{machine: m}, Text(l, 1)
	for arg := 1; ; {
		plain, after, found := strings.Cut(rest, "%")
		if b.add(plain); !found {
			return push(l, b.value())
		}
		m.Step(8)
		d := directive.FindStringSubmatch(after[:min(len(after), 16)])
		if rest = after[len(d[0]):]; d[0] == "%" {
			b.addByte('%')
			continue
		}
		arg++
		flags, width, precision, verb := d[1], d[2], d[3], d[4]
		prefix := "%" + flags + width + precision
		switch verb {
		case "d", "i":
			b.add(fmt.Sprintf(prefix+"d", Truncate(number(l, arg))))
		case "o", "u", "x", "X":
			n := number(l, arg)
			unsigned := uint64(Truncate(n))
			if n >= math.MaxInt64 && n < math.MaxUint64 {
				unsigned = uint64(n)
			}
			b.add(fmt.Sprintf(prefix+strings.Replace(verb, "u", "d", 1), unsigned))
		case "e", "E", "f", "g", "G":
			if precision == "" {
				prefix += ".6"
			}
			if n := number(l, arg); math.IsInf(n, 0) || math.IsNaN(n) {
				b.pad(FormatNumber(n, 0), flags, width)
			} else {
				b.add(fmt.Sprintf(prefix+verb, n))
			}
		case "c":
			b.pad(string([]byte{byte(integer(l, arg))}), flags, width)
		case "s":
			s := Text(l, arg)
			if precision != "" {
				length, _ := strconv.Atoi(precision[1:]) // no digits mean 0
				s = s[:min(len(s), length)]
			}
			b.pad(s, flags, width)
		case "q":
			b.quote(Text(l, arg), &luaEscapes)
		default:
			return Raise(l, "invalid option '%%%s' to 'format'", verb)
		}
	}
}

// pad adds a string with spaces. Package fmt would count runes instead of bytes.
func (b *buffer) pad(s, flags, width string) {
	n, _ := strconv.Atoi(width) // no digits mean 0
	before, after := strings.Repeat(" ", max(0, n-len(s))), ""
	if strings.Contains(flags, "-") {
		before, after = after, before
	}
	b.add(before)
	b.add(s)
	b.add(after)
}

var luaEscapes = [256]string{'"': `\"`, '\\': `\\`, '\n': "\\\n", '\r': `\r`, 0: `\000`}

// quote adds a string between quotes.
func (b *buffer) quote(s string, escapes *[256]string) {
	b.machine.Step(len(s) / 32)
	b.grow(len(s) + 2)
	b.addByte('"')
	for i := range len(s) {
		if escape := escapes[s[i]]; escape != "" {
			b.add(escape)
		} else {
			b.addByte(s[i])
		}
	}
	b.addByte('"')
}
