// Package varint reads binary formats whose numbers are unsigned varints, and whose byte strings
// follow their length.
package varint

import "encoding/binary"

// Reader consumes fields from the start of Rest. After a failure it returns only zero values, so the
// caller can check once, at the end. Byte strings share their memory with the input.
type Reader struct {
	// Rest is the input that has not been read.
	Rest []byte
	// Failed is set after a malformed or missing field. Use [Reader.Fail] to set it.
	Failed bool
}

// Fail marks the input as malformed, and drops its rest.
func (r *Reader) Fail() {
	r.Rest = nil
	r.Failed = true
}

// Complete reports whether all fields were valid, and no bytes are left.
func (r *Reader) Complete() bool { return !r.Failed && len(r.Rest) == 0 }

// Byte reads one byte.
func (r *Reader) Byte() byte {
	if len(r.Rest) == 0 {
		r.Fail()
		return 0
	}
	b := r.Rest[0]
	r.Rest = r.Rest[1:]
	return b
}

// Number reads a number.
func (r *Reader) Number() uint64 {
	n, size := binary.Uvarint(r.Rest)
	if size <= 0 {
		r.Fail()
		return 0
	}
	r.Rest = r.Rest[size:]
	return n
}

// Bytes reads a byte string. An empty string is not nil.
func (r *Reader) Bytes() []byte { return r.take(r.Number()) }

// BytesOrNil is like [Reader.Bytes], but returns nil for an empty string.
func (r *Reader) BytesOrNil() []byte {
	length := r.Number()
	if length == 0 {
		return nil
	}
	return r.take(length)
}

func (r *Reader) take(length uint64) []byte {
	if length > uint64(len(r.Rest)) {
		r.Fail()
		return nil
	}
	data := r.Rest[:length:length]
	r.Rest = r.Rest[length:]
	return data
}
