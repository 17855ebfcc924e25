package sandbox

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
)

// directiveSyntax matches what follows a percent sign: flags, width, precision and verb.
var directiveSyntax = regexp.MustCompile(`(?s)^([-+ #0]*)(\d{0,2})(\.\d{0,2})?(.?)`)

// directive is a conversion of printf in C. Package fmt treats several flags differently.
type directive struct {
	flags, verb string
	// precision is -1 if there is none.
	width, precision int
}

// format implements string.format.
func (m *Machine) format(f *Frame) int {
	b := m.Buffer()
	rest := f.Text(1)
	arg := 1
	for {
		plain, after, found := strings.Cut(rest, "%")
		b.Add(plain)
		if !found {
			return f.Push(b.Value())
		}
		m.Step(8)
		if strings.HasPrefix(after, "%") {
			b.AddByte('%')
			rest = after[1:]
			continue
		}
		arg++
		if arg > f.Count() {
			f.BadArgument(arg, "no value")
		}
		var d directive
		d, rest = parseDirective(f, after)
		d.convert(&b, f, arg)
	}
}

func parseDirective(f *Frame, text string) (d directive, rest string) {
	const maxFlags, maxLength = 5, 16
	parts := directiveSyntax.FindStringSubmatch(text[:min(len(text), maxLength)])
	d = directive{flags: parts[1], verb: parts[4], precision: -1}
	if len(d.flags) > maxFlags {
		f.Raise("invalid format (repeated flags)")
	}
	if d.verb != "" && inClass(d.verb[0], 'd') {
		f.Raise("invalid format (width or precision too long)")
	}
	d.width, _ = strconv.Atoi(parts[2]) // no digits mean 0
	if parts[3] != "" {
		d.precision, _ = strconv.Atoi(parts[3][1:])
	}
	return d, text[len(parts[0]):]
}

func (d directive) has(flag string) bool { return strings.Contains(d.flags, flag) }

func (d directive) convert(b *Buffer, f *Frame, arg int) {
	switch d.verb {
	case "d", "i":
		n := Truncate(f.Number(arg))
		digits := strings.TrimPrefix(strconv.FormatInt(n, 10), "-")
		d.pad(b, d.sign(n < 0), d.extend(digits), d.precision < 0)
	case "o", "u", "x", "X":
		d.addUnsigned(b, Unsigned(f.Number(arg)))
	case "e", "E", "f", "g", "G":
		d.addFloat(b, f.Number(arg))
	case "c":
		d.pad(b, "", string([]byte{byte(f.Integer(arg))}), false)
	case "s":
		s := f.Text(arg)
		if d.precision >= 0 {
			s = s[:min(len(s), d.precision)]
		}
		d.pad(b, "", s, false)
	case "q":
		b.Quote(f.Text(arg), &luaEscapes)
	default:
		f.Raise("invalid option '%%%s' to 'format'", d.verb)
	}
}

func (d directive) sign(negative bool) string {
	switch {
	case negative:
		return "-"
	case d.has("+"):
		return "+"
	case d.has(" "):
		return " "
	default:
		return ""
	}
}

// extend gives an integer as many digits as the precision demands.
func (d directive) extend(digits string) string {
	if d.precision == 0 && digits == "0" {
		return ""
	}
	return strings.Repeat("0", max(0, d.precision-len(digits))) + digits
}

func (d directive) addUnsigned(b *Buffer, n uint64) {
	digits := d.extend(fmt.Sprintf("%"+strings.Replace(d.verb, "u", "d", 1), n))
	prefix := ""
	if d.has("#") && d.verb == "o" && !strings.HasPrefix(digits, "0") {
		prefix = "0"
	}
	if d.has("#") && strings.EqualFold(d.verb, "x") && n != 0 {
		prefix = "0" + d.verb
	}
	d.pad(b, prefix, digits, d.precision < 0)
}

func (d directive) addFloat(b *Buffer, n float64) {
	if d.precision < 0 {
		d.precision = 6
	}
	verb := strings.ToLower(d.verb)
	var digits string
	switch {
	case !IsFinite(n):
		digits = NumberText(math.Abs(n))
	case d.has("#"):
		digits = withPoint(math.Abs(n), verb[0], d.precision)
	default:
		digits = strconv.FormatFloat(math.Abs(n), verb[0], d.precision, 64)
	}
	if verb != d.verb {
		digits = strings.ToUpper(digits)
	}
	d.pad(b, d.sign(math.Signbit(n)), digits, IsFinite(n))
}

// withPoint formats a number for the flag #, which keeps the point and the zeros at the end.
func withPoint(n float64, verb byte, precision int) string {
	if verb == 'g' {
		verb = 'e'
		precision = max(0, precision-1)
		_, suffix, _ := strings.Cut(strconv.FormatFloat(n, verb, precision, 64), "e")
		exponent, _ := strconv.Atoi(suffix) // FormatFloat has written it
		if -4 <= exponent && exponent <= precision {
			verb = 'f'
			precision -= exponent
		}
	}
	digits := strconv.FormatFloat(n, verb, precision, 64)
	switch {
	case precision > 0:
		return digits
	case verb == 'e':
		return strings.Replace(digits, "e", ".e", 1)
	default:
		return digits + "."
	}
}

// pad adds a text with its sign or prefix, and fills the width.
func (d directive) pad(b *Buffer, prefix, text string, allowsZeros bool) {
	missing := max(0, d.width-len(prefix)-len(text))
	switch {
	case d.has("-"):
		b.Add(prefix)
		b.Add(text)
		b.Add(strings.Repeat(" ", missing))
	case d.has("0") && allowsZeros:
		b.Add(prefix + strings.Repeat("0", missing))
		b.Add(text)
	default:
		b.Add(strings.Repeat(" ", missing) + prefix)
		b.Add(text)
	}
}

var luaEscapes = [256]string{'"': `\"`, '\\': `\\`, '\n': "\\\n", '\r': `\r`, 0: `\000`}

// Quote adds a string between quotes.
func (b *Buffer) Quote(s string, escapes *[256]string) {
	b.machine.Step(len(s) / 32)
	b.Grow(len(s) + 2)
	b.AddByte('"')
	for i := range len(s) {
		if escape := escapes[s[i]]; escape != "" {
			b.Add(escape)
		} else {
			b.AddByte(s[i])
		}
	}
	b.AddByte('"')
}
