package input

import "github.com/skshohagmiah/clusterkit/kvstore/internal/admission"

// This file reads large commands. One buffer that doubles would take twice their memory, and each copy of it
// would delay the other clients. So the reader leaves the parsed arguments where they are, and continues
// in a new chunk. The chunks of a command belong to it alone, and are freed with it.

const (
	// chunkSize is the size of a chunk for short arguments. An argument of longArg or more gets its own,
	// which grows as the argument arrives.
	chunkSize = 256 << 10
	longArg   = 16 << 10
)

// chunks has the beginning of a large command. The zero value stands for any other command.
type chunks struct {
	// args are the arguments in the earlier chunks. There is room for all that the command has.
	args [][]byte
	// bytes is the memory of args and of these chunks.
	bytes int
}

// Needs returns the result of [Reader.Memory] after the next Fill, for a large command.
func (r *Reader) Needs() int {
	if !r.needsChunk() {
		return r.Memory()
	}
	bytes := r.Memory() + r.nextChunkSize()
	if r.earlier.bytes == 0 {
		bytes += r.count * ArgBytes
	}
	return bytes
}

func (r *Reader) nextChunkSize() int {
	if r.bulk >= longArg {
		arrived := r.size + r.end - r.start - r.pos
		return admission.NextInput(arrived, r.bulk+len("\r\n")+MaxLine) // with the header of the next argument
	}
	return chunkSize
}

// nextChunk leaves the parsed arguments in the full buffer, and moves the rest to a new one.
func (r *Reader) nextChunk() {
	if r.earlier.bytes == 0 {
		r.earlier = chunks{args: make([][]byte, 0, r.count), bytes: r.count * ArgBytes}
	}
	if len(r.marks) > 0 { // otherwise nothing refers to the buffer any more
		r.earlier.bytes += len(r.buf)
	}
	r.earlier.args = r.appendMarked(r.earlier.args)
	r.moveRest(r.nextChunkSize())
}

// takeLarge returns the large command that has just arrived completely, and gives up its memory.
func (r *Reader) takeLarge() [][]byte {
	args := r.appendMarked(r.earlier.args)
	r.owned = r.earlier.bytes + len(r.buf)
	r.leaveChunks()
	r.take()
	return args
}

// leaveChunks drops the references to the chunks, and continues in an ordinary buffer.
func (r *Reader) leaveChunks() {
	r.earlier = chunks{}
	r.moveRest(ReadBuffer)
	r.marks = nil
}

// moveRest copies the input that is not parsed yet to a new buffer of at least some size.
func (r *Reader) moveRest(size int) {
	rest := r.buf[r.start+r.pos : r.end]
	r.buf = make([]byte, max(size, len(rest)))
	r.end = copy(r.buf, rest)
	r.start = 0
	r.pos = 0
	r.marks = r.marks[:0]
}
