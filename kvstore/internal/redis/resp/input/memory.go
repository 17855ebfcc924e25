package input

// This file estimates the memory of the arriving command, for the admission control of the caller.
// The estimate also decides whether the command is read into the one buffer or, by large.go, in chunks.

// LargeCommand is the memory above which a command is large. A SET of 1 MiB is not.
const LargeCommand = 1<<20 + 64<<10

// Memory returns about how many bytes the reader holds.
func (r *Reader) Memory() int { return len(r.buf) + cap(r.marks)*ArgBytes/2 + r.earlier.bytes }

// Expected estimates the memory that the reader needs for a command that is not large. It is 0 for an
// idle connection, and for a command that has only announced its length.
func (r *Reader) Expected() (bytes int) {
	hasBegun := r.Full() || len(r.buf) > ReadBuffer
	if r.missing > 0 && r.dropped == nil && hasBegun {
		bytes = int(min(r.expectedMemory(), LargeCommand))
	}
	if len(r.buf) > KeptBuffer {
		return max(bytes, len(r.buf))
	}
	return bytes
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

// Large reports whether the command that has not arrived completely is large. The caller may then want
// to wait before [Reader.Fill], which can raise the reader's memory to [Reader.Needs].
func (r *Reader) Large() bool { return r.earlier.bytes > 0 || r.needsChunk() }

// needsChunk reports whether the buffer is full, and ends within a large command.
func (r *Reader) needsChunk() bool {
	if r.end < len(r.buf) || r.missing == 0 || r.dropped != nil {
		return false
	}
	return r.earlier.bytes > 0 || r.Scarce || r.expectedMemory() > LargeCommand
}

// Owned returns the memory of the command that [Reader.Next] has just returned, if it is large, and
// otherwise 0. The arguments of a large command stay valid after Fill.
func (r *Reader) Owned() int { return r.owned }

// Keep returns the command that [Reader.Next] has just returned in a form that stays valid after Fill.
func (r *Reader) Keep(args [][]byte) [][]byte {
	if r.owned > 0 {
		return args
	}
	size := 0
	for _, arg := range args {
		size += len(arg)
	}
	data := make([]byte, 0, size)
	kept := make([][]byte, len(args))
	for i, arg := range args {
		begin := len(data)
		data = append(data, arg...)
		kept[i] = data[begin:len(data):len(data)]
	}
	return kept
}
