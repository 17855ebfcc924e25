package input

// This file reads large commands. One buffer that doubles would take twice their memory, and each copy of it
// would delay the other clients. So the reader leaves the parsed arguments where they are, and continues
// in a new chunk. The chunks of a command belong to it alone, and are freed with it.

const (
	// LargeCommand is the memory above which a command is large. A SET of 1 MiB is not.
	LargeCommand = 1<<20 + 64<<10
	// chunkSize is the size of a chunk for short arguments. An argument of longArg or more gets its own.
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

// Large reports whether the command that has not arrived completely is large. The caller may then want
// to wait before [Reader.Fill], which can raise the reader's memory to [Reader.Needs].
func (r *Reader) Large() bool { return r.earlier.bytes > 0 || r.needsChunk() }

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

// Expected estimates the memory that the reader needs for a command that is not large. It is 0 for an
// idle connection.
func (r *Reader) Expected() (bytes int) {
	if r.missing > 0 && r.dropped == nil {
		bytes = int(min(r.expectedMemory(), LargeCommand))
	}
	if len(r.buf) > KeptBuffer {
		return max(bytes, len(r.buf))
	}
	return bytes
}

// Owned returns the memory of the command that [Reader.Next] has just returned, if it is large, and
// otherwise 0. The arguments of a large command stay valid after Fill.
func (r *Reader) Owned() int { return r.owned }

// needsChunk reports whether the buffer is full, and ends within a large command.
func (r *Reader) needsChunk() bool {
	if r.end < len(r.buf) || r.missing == 0 || r.dropped != nil {
		return false
	}
	return r.earlier.bytes > 0 || r.Scarce || r.expectedMemory() > LargeCommand
}

// expectedMemory estimates the memory of the current command. It assumes that the arguments which have
// not begun are as long as the parsed ones. So most large commands are recognized in their first buffer.
func (r *Reader) expectedMemory() int64 {
	average := r.size / max(1, r.count-r.missing)
	known := r.size
	unknown := r.missing
	if r.bulk >= 0 {
		known += r.bulk
		unknown--
	}
	return int64(known) + int64(unknown)*int64(average) + int64(r.count)*ArgBytes
}

func (r *Reader) nextChunkSize() int {
	if r.bulk >= longArg {
		return r.bulk + len("\r\n") + MaxLine // with the header of the next argument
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
