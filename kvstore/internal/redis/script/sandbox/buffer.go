package sandbox

import "unsafe"

// MaxString is the usual limit of a string that a program builds. Go cannot interrupt the copy of a string.
const MaxString = 8 << 20

// String returns a copy of the bytes.
func (m *Machine) String(b []byte) Value {
	m.chargeText(stringBytes + len(b))
	s := string(b)
	if len(s) > 1 { // Go allocates no memory for a shorter one
		m.attribute(unsafe.Pointer(unsafe.StringData(s)), stringBytes+len(s))
	}
	return String(s)
}

func (m *Machine) chargeString(size int) {
	if size > m.limits.String {
		m.Abort(ErrMemory)
	}
	m.chargeText(size)
}

// Buffer builds a string, and charges its memory. Bytes that were added never change.
type Buffer struct {
	machine *Machine
	// Bytes may be appended to directly, within the room that [Buffer.Grow] has made.
	Bytes []byte
}

// Buffer returns an empty buffer.
func (m *Machine) Buffer() Buffer { return Buffer{machine: m} }

// Grow makes room for n more bytes.
func (b *Buffer) Grow(n int) {
	if need := len(b.Bytes) + n; need > cap(b.Bytes) {
		size := max(need, min(2*cap(b.Bytes), b.machine.limits.String), stringBytes)
		b.machine.chargeString(size)
		b.Bytes = append(make([]byte, 0, size), b.Bytes...)
		b.machine.attribute(unsafe.Pointer(unsafe.SliceData(b.Bytes)), size)
	}
}

// Add appends a string.
func (b *Buffer) Add(s string) {
	b.Grow(len(s))
	b.Bytes = append(b.Bytes, s...)
}

// AddByte appends a byte.
func (b *Buffer) AddByte(c byte) {
	b.Grow(1)
	b.Bytes = append(b.Bytes, c)
}

// Value returns the string, without a copy.
func (b *Buffer) Value() Value {
	return String(unsafe.String(unsafe.SliceData(b.Bytes), len(b.Bytes)))
}

// join joins strings and numbers. It extends the last long result in place, so that s = s .. x in
// a loop takes linear memory.
func (m *Machine) join(parts []Value) Value {
	const long = 256
	b := m.Buffer()
	head, _ := ToText(parts[0])
	if len(head) == len(m.joined) && unsafe.StringData(head) == unsafe.SliceData(m.joined) {
		b.Bytes = m.joined
	} else {
		size := 0
		for _, part := range parts {
			text, _ := part.(String)
			size += len(text)
		}
		b.Grow(size)
		b.Add(head)
	}
	for _, part := range parts[1:] {
		text, _ := ToText(part)
		b.Add(text)
	}
	if len(b.Bytes) >= long {
		m.joined = b.Bytes
	}
	return b.Value()
}
