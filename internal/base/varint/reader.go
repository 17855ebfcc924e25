// Package varint reads binary formats whose numbers are unsigned varints, and whose byte strings
// follow their length.
package varint

import "encoding/binary"

// Reader consumes fields from the start of Rest. The caller checks Failed at the end.
type Reader struct {
	Rest []byte
	// Failed is set after a malformed or missing field. Later results have no meaning.
	Failed bool
}

// Number reads a number.
func (r *Reader) Number() uint64 {
	n, size := binary.Uvarint(r.Rest)
	if size <= 0 {
		r.Failed = true
		return 0
	}
	r.Rest = r.Rest[size:]
	return n
}

// Bytes reads a byte string, which shares its memory with the input.
func (r *Reader) Bytes() []byte {
	length := r.Number()
	if length > uint64(len(r.Rest)) {
		r.Failed = true
		return nil
	}
	data := r.Rest[:length:length]
	r.Rest = r.Rest[length:]
	return data
}
