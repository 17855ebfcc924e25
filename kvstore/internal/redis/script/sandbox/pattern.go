package sandbox

import "strings"

const (
	maxCaptures     = 32
	maxBacktracking = 200
	// The ends of captures that have no text.
	unclosed = -1
	position = -2
)

// matcher matches a pattern of Lua by backtracking, and counts its steps.
type matcher struct {
	machine          *Machine
	frame            *Frame
	subject, pattern string
	anchored         bool
	// start and end are those of the last match.
	start, end int
	captures   []capture
}

type capture struct{ start, end int }

// matcher returns a matcher for the first two arguments.
func (m *Machine) matcher(f *Frame) *matcher {
	subject := f.Text(1)
	pattern, anchored := strings.CutPrefix(f.Text(2), "^")
	return &matcher{machine: m, frame: f, subject: subject, pattern: pattern, anchored: anchored}
}

// search finds the first match that starts at an index or after it.
func (x *matcher) search(from int) bool {
	for x.start = from; x.start <= len(x.subject); x.start++ {
		x.captures = x.captures[:0]
		if found := x.matches(x.start, x.pattern, 0); found || x.anchored {
			return found
		}
	}
	return false
}

// after returns where the search for the next match begins.
func (x *matcher) after() int { return max(x.end, x.start+1) }

// matches reports whether the rest of the pattern matches at an index, and sets end if so.
func (x *matcher) matches(i int, p string, depth int) bool {
	if depth > maxBacktracking {
		x.frame.Raise("pattern too complex")
	}
	for ok := true; ok; {
		x.machine.Step(1)
		switch {
		case p == "", p == "$" && i == len(x.subject):
			x.end = i
			return true
		case p == "$":
			return false
		case p[0] == '(':
			return x.open(i, p[1:], depth+1)
		case p[0] == ')':
			return x.close(i, p[1:], depth+1)
		case len(p) > 1 && p[0] == '%' && strings.IndexByte("bf0123456789", p[1]) >= 0:
			i, p, ok = x.special(i, p)
		default:
			class := x.class(p)
			p = p[len(class):]
			if p != "" && strings.IndexByte("?*+-", p[0]) >= 0 {
				return x.repeated(i, class, p[0], p[1:], depth+1)
			}
			ok = x.has(i, class)
			i++
		}
	}
	return false
}

func (x *matcher) open(i int, p string, depth int) bool {
	c := capture{start: i, end: unclosed}
	n := len(x.captures)
	if n == maxCaptures {
		x.frame.Raise("too many captures")
	}
	if rest, empty := strings.CutPrefix(p, ")"); empty {
		c.end = position
		p = rest
	}
	x.captures = append(x.captures, c)
	if x.matches(i, p, depth) {
		return true
	}
	x.captures = x.captures[:n]
	return false
}

func (x *matcher) close(i int, p string, depth int) bool {
	n := len(x.captures) - 1
	for n >= 0 && x.captures[n].end != unclosed {
		n--
	}
	if n < 0 {
		x.frame.Raise("invalid pattern capture")
	}
	x.captures[n].end = i
	if x.matches(i, p, depth) {
		return true
	}
	x.captures[n].end = unclosed
	return false
}

// special matches %b, %f or a reference to a capture. It returns the next index and pattern.
func (x *matcher) special(i int, p string) (int, string, bool) {
	rest := x.subject[i:]
	switch p[1] {
	case 'b':
		if len(p) < 4 {
			x.frame.Raise("unbalanced pattern")
		}
		level := 1
		for n := 1; n < len(rest) && rest[0] == p[2]; n++ {
			x.machine.Step(1)
			switch rest[n] {
			case p[3]:
				level--
				if level == 0 {
					return i + n + 1, p[4:], true
				}
			case p[2]:
				level++
			}
		}
		return i, p, false
	case 'f':
		if !strings.HasPrefix(p[2:], "[") {
			x.frame.Raise("missing '[' after '%s' in pattern", "%f")
		}
		set := x.class(p[2:])
		return i, p[2+len(set):], !inSet(x.byteAt(i-1), set) && inSet(x.byteAt(i), set)
	default:
		n := int(p[1]) - '1'
		if n < 0 || n >= len(x.captures) || x.captures[n].end < 0 {
			x.frame.Raise("invalid capture index")
		}
		text := x.subject[x.captures[n].start:x.captures[n].end]
		x.machine.Step(len(text) / BytesPerStep)
		return i + len(text), p[2:], strings.HasPrefix(rest, text)
	}
}

// byteAt returns 0 outside of the subject.
func (x *matcher) byteAt(i int) byte {
	if i < 0 || i >= len(x.subject) {
		return 0
	}
	return x.subject[i]
}

// repeated matches a class with a quantifier, and then the rest of the pattern.
func (x *matcher) repeated(i int, class string, quantifier byte, rest string, depth int) bool {
	switch quantifier {
	case '?':
		return x.has(i, class) && x.matches(i+1, rest, depth) || x.matches(i, rest, depth)
	case '-':
		for ; !x.matches(i, rest, depth); i++ {
			if !x.has(i, class) {
				return false
			}
		}
		return true
	}
	end := i
	for x.has(end, class) {
		end++
	}
	if quantifier == '+' {
		i++
	}
	for end >= i && !x.matches(end, rest, depth) {
		end--
	}
	return end >= i
}

// class returns the start of a pattern that stands for one byte.
func (x *matcher) class(p string) string {
	switch p[0] {
	case '%':
		if len(p) == 1 {
			x.frame.Raise("malformed pattern (ends with '%s')", "%")
		}
		return p[:2]
	case '[':
		first := len(p) - len(strings.TrimPrefix(p[1:], "^"))
		for n := first; n < len(p); n++ {
			if p[n] == '%' {
				n++
			} else if p[n] == ']' && n > first {
				x.machine.Step(n / 16)
				return p[:n+1]
			}
		}
		x.frame.Raise("malformed pattern (missing ']')")
	}
	return p[:1]
}

// has reports whether the byte at an index is in a class.
func (x *matcher) has(i int, class string) bool {
	x.machine.Step(1 + len(class)/16)
	if i >= len(x.subject) {
		return false
	}
	switch c := x.subject[i]; class[0] {
	case '.':
		return true
	case '%':
		return inClass(c, class[1])
	case '[':
		return inSet(c, class)
	default:
		return c == class[0]
	}
}

func inSet(c byte, set string) bool {
	items, negated := strings.CutPrefix(set[1:len(set)-1], "^")
	for items != "" {
		var found bool
		switch {
		case items[0] == '%' && len(items) > 1:
			found = inClass(c, items[1])
			items = items[2:]
		case len(items) > 2 && items[1] == '-':
			found = items[0] <= c && c <= items[2]
			items = items[3:]
		default:
			found = c == items[0]
			items = items[1:]
		}
		if found {
			return !negated
		}
	}
	return negated
}

// classes has pairs of the first and the last byte of ranges, by the letter of the class.
var classes = [256]string{
	'a': "azAZ", 'c': "\x00\x1f\x7f\x7f", 'd': "09", 'l': "az", 'p': "!/:@[`{~", 's': "\t\r  ",
	'u': "AZ", 'w': "azAZ09", 'x': "09afAF", 'z': "\x00\x00",
}

// inClass reports whether a byte matches a percent sign with a letter. Upper case negates the class.
func inClass(c, letter byte) bool {
	lower := letter | ('a' - 'A')
	ranges := classes[lower]
	if ranges == "" {
		return c == letter
	}
	for ; ranges != ""; ranges = ranges[2:] {
		if ranges[0] <= c && c <= ranges[1] {
			return letter == lower
		}
	}
	return letter != lower
}

// capture returns a capture of the last match. Without captures, the first is the whole match.
func (x *matcher) capture(n int) Value {
	c := capture{x.start, x.end}
	if n < len(x.captures) {
		c = x.captures[n]
	} else if n > 0 {
		x.frame.Raise("invalid capture index")
	}
	switch c.end {
	case unclosed:
		x.frame.Raise("unfinished capture")
	case position:
		return Number(c.start + 1)
	}
	return String(x.subject[c.start:c.end])
}

// push pushes the captures, but at least this many, and returns their number.
func (x *matcher) push(least int) int {
	count := max(least, len(x.captures))
	for n := range count {
		x.frame.Push(x.capture(n))
	}
	return count
}
