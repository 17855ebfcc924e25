package resp

import "io"

// chunkSize is the unit in which a backlog grows.
const chunkSize = 16 << 10

// backlog is input that the server has read ahead, and not parsed yet.
type backlog struct {
	chunks [][]byte
	// received counts the bytes that were ever added.
	received int64
}

func (b *backlog) empty() bool { return len(b.chunks) == 0 }

func (b *backlog) memory() int { return len(b.chunks) * chunkSize }

// readFrom adds the data of one read, and reports whether there were any.
func (b *backlog) readFrom(src io.Reader) bool {
	n, _ := b.fill(src) // a later read returns a lasting error again
	return n > 0
}

// fill is like readFrom, and returns the result of the read.
func (b *backlog) fill(src io.Reader) (int, error) {
	chunks := b.chunks
	if b.empty() || isFull(chunks[len(chunks)-1]) {
		chunks = append(chunks, make([]byte, 0, chunkSize))
	}
	last := &chunks[len(chunks)-1]
	n, err := src.Read((*last)[len(*last):cap(*last)])
	if n > 0 {
		*last = (*last)[:len(*last)+n]
		b.chunks = chunks
		b.received += int64(n)
	}
	return n, err
}

func isFull(chunk []byte) bool { return len(chunk) == cap(chunk) }

// Read moves the oldest data into dst. The backlog must not be empty.
func (b *backlog) Read(dst []byte) (int, error) {
	n := copy(dst, b.chunks[0])
	b.chunks[0] = b.chunks[0][n:]
	if len(b.chunks[0]) == 0 {
		b.chunks[0] = nil
		b.chunks = b.chunks[1:]
	}
	if b.empty() {
		b.chunks = nil
	}
	return n, nil
}
