package sandbox

import "unsafe"

// MaxString limits a string that a program builds. Go cannot interrupt the copy of a string.
const MaxString = 8 << 20

// String returns a copy of the bytes.
func (m *Machine) String(b []byte) Value {
	m.Charge(stringBytes + len(b))
	return String(b)
}

func (m *Machine) chargeString(size int) {
	if size > MaxString {
		m.Abort(ErrMemory)
	}
	m.Charge(size)
}

// buffer builds a string, and charges its memory. Bytes that were added never change.
type buffer struct {
	machine *Machine
	bytes   []byte
}

// grow makes room for n more bytes.
func (b *buffer) grow(n int) {
	if need := len(b.bytes) + n; need > cap(b.bytes) {
		size := max(need, min(2*cap(b.bytes), MaxString), stringBytes)
		b.machine.chargeString(size)
		b.bytes = append(make([]byte, 0, size), b.bytes...)
	}
}

func (b *buffer) add(s string) {
	b.grow(len(s))
	b.bytes = append(b.bytes, s...)
}

func (b *buffer) addByte(c byte) {
	b.grow(1)
	b.bytes = append(b.bytes, c)
}

func (b *buffer) value() Value {
	return String(unsafe.String(unsafe.SliceData(b.bytes), len(b.bytes)))
}

// join joins strings and numbers. It extends the last long result in place, so that s = s .. x in
// a loop takes linear memory.
func (m *Machine) join(parts []Value) Value {
	const long = 256
	b := buffer{machine: m}
	head, _ := ToText(parts[0])
	if len(head) == len(m.joined) && unsafe.StringData(head) == unsafe.SliceData(m.joined) {
		b.bytes = m.joined
	} else {
		size := 0
		for _, part := range parts {
			text, _ := part.(String)
			size += len(text)
		}
		b.grow(size)
		b.add(head)
	}
	for _, part := range parts[1:] {
		text, _ := ToText(part)
		b.add(text)
	}
	if len(b.bytes) >= long {
		m.joined = b.bytes
	}
	return b.value()
}
