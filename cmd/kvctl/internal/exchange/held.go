package exchange

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"iter"
	"os"
)

// heldBytes is how much of the held rows stays in memory. Small inputs never reach the disk.
const heldBytes = 1 << 20

// heldRows is a queue of rows: first those in a temporary file, then those in tail. The zero value is empty.
type heldRows struct {
	count int
	file  *os.File
	tail  []byte
}

func (h *heldRows) isEmpty() bool { return h.count == 0 }

// add appends a copy of the row.
func (h *heldRows) add(raw *rawRow) error {
	h.count++
	h.tail = appendRawRow(h.tail, raw)
	if len(h.tail) < heldBytes {
		return nil
	}
	if err := h.flush(); err != nil {
		return fmt.Errorf("cannot keep a temporary copy of the input: %w: set TMPDIR to a directory with enough free space", err)
	}
	return nil
}

func (h *heldRows) flush() (err error) {
	if h.file == nil {
		if h.file, err = os.CreateTemp("", "kvctl-import-"); err != nil {
			return err
		}
		_ = os.Remove(h.file.Name()) // so that even a killed process leaves no data behind
	}
	_, err = h.file.Write(h.tail)
	h.tail = h.tail[:0]
	return err
}

// all returns the rows in the order in which they were added. It ends after an error.
func (h *heldRows) all() iter.Seq2[*rawRow, error] {
	return func(yield func(*rawRow, error) bool) {
		var from io.Reader = bytes.NewReader(h.tail)
		if h.file != nil {
			from = io.MultiReader(io.NewSectionReader(h.file, 0, 1<<62), from)
		}
		d := rawRowDecoder{in: bufio.NewReader(from)}
		for range h.count {
			raw := d.row()
			if d.err != nil {
				// The text of the cause is enough. As io.EOF, it would look like the end of the input.
				yield(nil, fmt.Errorf("cannot read the temporary copy of the input: %s", d.err.Error()))
				return
			}
			if !yield(raw, nil) {
				return
			}
		}
	}
}

func (h *heldRows) close() {
	if h.file != nil {
		_ = h.file.Close()
		_ = os.Remove(h.file.Name()) // for Windows, which cannot remove an open file
	}
}

// appendRawRow appends a row. Numbers are varints, and bytes begin with their length, or are -1 for nil.
//
//	row   = line | nested | field ... | number of extras | extra ...
//	extra = name | meaning | value
func appendRawRow(dst []byte, raw *rawRow) []byte {
	appendNumber := func(n int) { dst = binary.AppendVarint(dst, int64(n)) }
	appendBytes := func(b []byte) {
		if b == nil {
			appendNumber(-1)
			return
		}
		appendNumber(len(b))
		dst = append(dst, b...)
	}
	appendNumber(raw.line)
	if raw.nested {
		appendNumber(1)
	} else {
		appendNumber(0)
	}
	for _, text := range raw.fields {
		appendBytes(text)
	}
	appendNumber(len(raw.extras))
	for _, e := range raw.extras {
		appendBytes([]byte(e.name))
		appendNumber(int(e.field))
		appendBytes(e.value)
	}
	return dst
}

// rawRowDecoder is the inverse of [appendRawRow]. After a failure its methods return zero values.
type rawRowDecoder struct {
	in  *bufio.Reader
	err error
}

func (d *rawRowDecoder) row() *rawRow {
	raw := &rawRow{line: d.number(), nested: d.number() == 1}
	for f := range raw.fields {
		raw.fields[f] = d.bytes()
	}
	for range d.number() {
		raw.extras = append(raw.extras, extra{name: string(d.bytes()), field: field(d.number()), value: d.bytes()})
	}
	return raw
}

func (d *rawRowDecoder) number() int {
	var n int64
	if d.err == nil {
		n, d.err = binary.ReadVarint(d.in)
	}
	return int(n)
}

func (d *rawRowDecoder) bytes() []byte {
	size := d.number()
	if size < 0 || d.err != nil {
		return nil
	}
	b := make([]byte, size)
	_, d.err = io.ReadFull(d.in, b)
	return b
}
