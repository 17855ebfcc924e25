package sandbox

import (
	"strings"
	"unsafe"
)

// These are the functions of the library string that take a pattern.

// matcherBytes is the memory of the iterator of gmatch.
const matcherBytes = 768

// searchStart returns the index at which find and match begin.
func searchStart(f *Frame, subject string) int {
	return max(0, min(len(subject), absolute(f.Optional(3, 1), subject)-1))
}

func (m *Machine) find(f *Frame) int {
	x := m.matcher(f)
	pattern := f.Text(2)
	from := searchStart(f, x.subject)
	if isTrue(f.Get(4)) || !strings.ContainsAny(pattern, "^$*+?.([%-") {
		m.Step((len(x.subject) + len(pattern)) / BytesPerStep)
		if i := strings.Index(x.subject[from:], pattern); i >= 0 {
			return f.Push(Number(from+i+1), Number(from+i+len(pattern)))
		}
	} else if x.search(from) {
		return f.Push(Number(x.start+1), Number(x.end)) + x.push(0)
	}
	return f.Push(nil)
}

func (m *Machine) match(f *Frame) int {
	if x := m.matcher(f); x.search(searchStart(f, x.subject)) {
		return x.push(1)
	}
	return f.Push(nil)
}

// matchAll implements gmatch, whose pattern has no anchor.
func (m *Machine) matchAll(f *Frame) int {
	m.Charge(matcherBytes)
	x := m.matcher(f)
	x.pattern = f.Text(2)
	x.anchored = false
	from := 0
	iterator := &Function{native: func(f *Frame) int {
		x.frame = f
		if !x.search(from) {
			return 0
		}
		from = x.after()
		return x.push(1)
	}}
	m.attribute(unsafe.Pointer(iterator), matcherBytes)
	return f.Push(iterator)
}

// substitute implements gsub.
func (m *Machine) substitute(f *Frame) int {
	x := m.matcher(f)
	b := m.Buffer()
	limit := f.Optional(4, len(x.subject)+1)
	switch f.Get(3).(type) {
	case String, Number, *Table, *Function:
	default:
		f.BadArgument(3, "string/function/table expected")
	}
	if x.anchored {
		limit = min(limit, 1)
	}
	count := 0
	copied := 0
	for from := 0; count < limit && x.search(from); from = x.after() {
		b.Add(x.subject[copied:x.start])
		x.replace(&b, f.Get(3))
		count++
		copied = x.end
	}
	b.Add(x.subject[copied:])
	return f.Push(b.Value(), Number(count))
}

// replace adds what replaces the last match.
func (x *matcher) replace(b *Buffer, with Value) {
	m := x.machine
	var value Value
	switch with.(type) {
	case *Table:
		value = m.get(with, x.capture(0), origin{})
	case *Function:
		at := len(m.stack)
		m.push(with)
		x.push(1)
		m.invoke(at, origin{})
		value = m.take(at)
	default:
		template, _ := ToText(with)
		x.expand(b, template)
		return
	}
	text, ok := ToText(value)
	if !isTrue(value) {
		text = x.subject[x.start:x.end]
	} else if !ok {
		x.frame.Raise("invalid replacement value (a %s)", TypeOf(value))
	}
	b.Add(text)
}

// expand adds a template in which %1 stands for a capture.
func (x *matcher) expand(b *Buffer, template string) {
	for {
		plain, rest, _ := strings.Cut(template, "%")
		b.Add(plain)
		if rest == "" {
			return
		}
		x.machine.Step(1)
		switch {
		case rest[0] == '0':
			b.Add(x.subject[x.start:x.end])
		case inClass(rest[0], 'd'):
			text, _ := ToText(x.capture(int(rest[0] - '1')))
			b.Add(text)
		default:
			b.AddByte(rest[0])
		}
		template = rest[1:]
	}
}
