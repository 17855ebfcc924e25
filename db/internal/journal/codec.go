package journal

import (
	"encoding/binary"
	"time"

	"github.com/skshohagmiah/clusterkit/db/appdata"
)

// Record is an entry of a journal. Each write of a DB appends three, so their encoding avoids reflection.
type Record interface {
	// Fields passes each field to the codec, always in the same order.
	Fields(*Codec)
}

// Codec either encodes the fields that it is given, or decodes into them. So one function describes
// both directions of a format.
type Codec struct {
	// data has the output so far, or the rest of the input.
	data             []byte
	decodes, invalid bool
}

// Uint handles a number.
func (c *Codec) Uint(field *uint64) {
	if !c.decodes {
		c.data = binary.AppendUvarint(c.data, *field)
		return
	}
	value, size := binary.Uvarint(c.data)
	if size <= 0 {
		c.invalid = true
		return
	}
	*field = value
	c.data = c.data[size:]
}

// Bools handles up to 64 flags.
func (c *Codec) Bools(fields ...*bool) {
	var bits uint64
	for i, field := range fields {
		if *field {
			bits |= 1 << i
		}
	}
	c.Uint(&bits)
	if c.decodes {
		for i, field := range fields {
			*field = bits&(1<<i) != 0
		}
	}
}

// Versions handles versions.
func (c *Codec) Versions(fields ...*appdata.Version) {
	for _, field := range fields {
		c.Uint(&field.Epoch)
		c.Uint(&field.Counter)
	}
}

// Time handles a time, in milliseconds.
func (c *Codec) Time(field *time.Time) {
	milliseconds := uint64(field.UnixMilli())
	c.Uint(&milliseconds)
	if c.decodes {
		*field = time.UnixMilli(int64(milliseconds))
	}
}

// length handles a number of elements, each of which has at least one byte.
func (c *Codec) length(count int) int {
	coded := uint64(count)
	c.Uint(&coded)
	if c.decodes && coded > uint64(len(c.data)) {
		c.invalid = true
		return 0
	}
	return int(coded)
}

// Bytes handles a string or a byte slice.
func Bytes[T string | []byte](field *T, c *Codec) {
	size := c.length(len(*field))
	if !c.decodes {
		c.data = append(c.data, *field...)
		return
	}
	*field = T(string(c.data[:size])) // a copy, so that the file's content can be freed
	c.data = c.data[size:]
}

// List handles a slice.
func List[T any](field *[]T, c *Codec, element func(*T, *Codec)) {
	count := c.length(len(*field))
	if c.decodes && count > 0 {
		*field = make([]T, count)
	}
	for i := range *field {
		element(&(*field)[i], c)
	}
}

// Optional handles a pointer that may be nil.
func Optional[T any](field **T, c *Codec, target func(*T, *Codec)) {
	isSet := *field != nil
	c.Bools(&isSet)
	if !isSet {
		return
	}
	if c.decodes {
		*field = new(T)
	}
	target(*field, c)
}
