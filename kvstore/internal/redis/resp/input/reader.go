// Package input splits what a Redis client sends into commands. It reads both forms: lists of bulk
// strings, and lines of text.
package input

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/admission"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

const (
	// ReadBuffer is the initial size of a connection's buffer. An idle connection
	// keeps a larger one only up to KeptBuffer.
	ReadBuffer = 16 << 10
	KeptBuffer = admission.IdleBuffers
	// maxReadAhead is the size up to which the buffer grows for a pipeline.
	maxReadAhead = 512 << 10
	// maxArg limits one argument. It is a little more than a value may have, so that the command itself
	// can reject most values that are too long, and name the field.
	maxArg = limits.MaxValue + 64<<10
	// Beyond these limits, the connection ends.
	MaxArgs      = limits.MaxItems
	maxRedisBulk = 512 << 20
	// MaxLine limits the length of a header.
	MaxLine = 1 << 10
	// ArgBytes is about the memory of an argument without its content.
	ArgBytes = 48
)

// Limit is the maximum size of a command: the total length of its arguments, and their number.
type Limit struct{ Bytes, Args int }

// These errors are for a command that the reader has read and discarded, so that the client can get an
// error and continue.
var (
	// ErrTooLarge is returned if the command exceeds the [Limit].
	ErrTooLarge = errors.New("the command is too large")
	// ErrLongArgument is returned if one argument is longer than any command accepts.
	ErrLongArgument = errors.New("an argument is too long")
)

// ProtocolError is the error for invalid input. The connection must be closed,
// because the start of the next command is unknown.
type ProtocolError string

func (e ProtocolError) Error() string { return "Protocol error: " + string(e) }

const errArgCount = ProtocolError("invalid multibulk length")

// TooManyArgs is the error for a number of arguments that only Redis accepts.
type TooManyArgs struct{ ProtocolError }

func (e TooManyArgs) Unwrap() error { return e.ProtocolError }

// Reader splits the input from a client into commands. It allocates memory only for
// data that have arrived, and not for sizes that a header announces.
type Reader struct {
	src io.Reader
	buf []byte
	// Limit may be changed by the caller at any time.
	Limit Limit
	// Scarce makes any command large that does not fit into the buffer. The caller may change it too.
	Scarce bool
	// buf[start:end] has been read from the connection and is not yet returned as a
	// command.
	start, end int

	// The other fields describe the command at start. pos is how far it has been
	// parsed. marks are the starts and ends of its arguments. All are relative to
	// start.
	pos   int
	marks []int
	// missing is the number of arguments that are not parsed yet, or 0 before the
	// header of the command. bulk is the length of the next argument, or -1 before
	// its header.
	missing int
	bulk    int
	// count is the number of all its arguments, and size the total length of the parsed ones.
	count, size int
	// dropped is set if the command is too large. Its data are then discarded as they arrive.
	dropped error
	// skipped are copies of its first arguments from before that.
	skipped [][]byte
	// skippedBytes is the size of all its arguments whose headers have arrived.
	skippedBytes int64
	// earlier has those of its arguments that are no longer in buf.
	earlier chunks

	args  [][]byte
	owned int
}

// NewReader returns a reader for commands within a limit.
func NewReader(src io.Reader, limit Limit) *Reader {
	return &Reader{src: src, buf: make([]byte, ReadBuffer), Limit: limit, bulk: -1}
}

// Next returns the next command that has arrived completely, or nil if more data
// have to be read first. The arguments are valid until the next call of Fill. The
// error is ErrTooLarge, ErrLongArgument or a ProtocolError.
func (r *Reader) Next() (args [][]byte, err error) {
	r.owned = 0
	for r.missing > 0 || r.More() {
		if ok, err := r.parse(); !ok || err != nil {
			return nil, err
		}
		if err := r.dropped; err != nil {
			r.take()
			return nil, err
		}
		if r.earlier.bytes > 0 {
			return r.takeLarge(), nil
		}
		r.args = r.appendMarked(r.args[:0])
		r.take()
		if len(r.args) > 0 {
			return r.args, nil
		}
	}
	return nil, nil
}

// appendMarked appends the parsed arguments that are in the buffer.
func (r *Reader) appendMarked(args [][]byte) [][]byte {
	command := r.buf[r.start:]
	for i := 0; i < len(r.marks); i += 2 {
		begin, end := r.marks[i], r.marks[i+1]
		args = append(args, command[begin:end:end])
	}
	return args
}

// parse parses the command at start, which may have no arguments. ok is false if it has not
// arrived completely.
func (r *Reader) parse() (ok bool, err error) {
	if r.missing > 0 {
		return r.arguments()
	}
	if r.buf[r.start] != '*' {
		return r.inline()
	}
	header, ok, err := r.line()
	if !ok || err != nil {
		return false, err
	}
	n, ok := number(header[1:])
	if !ok || n > math.MaxInt32 {
		return false, errArgCount
	}
	if n > MaxArgs {
		return false, TooManyArgs{errArgCount}
	}
	r.count = int(max(n, 0))
	r.missing = r.count
	if r.count > r.Limit.Args {
		r.skip(ErrTooLarge)
	}
	return r.arguments()
}

// More reports whether anything has arrived after the last command.
func (r *Reader) More() bool { return r.start < r.end }

// take moves start behind the current command.
func (r *Reader) take() {
	r.start += r.pos
	r.pos = 0
	r.marks = r.marks[:0]
	r.missing = 0
	r.bulk = -1
	r.size = 0
	r.dropped = nil
}

// arguments parses the missing arguments. ok is false if some have not arrived.
func (r *Reader) arguments() (ok bool, err error) {
	for r.missing > 0 {
		if r.bulk < 0 {
			header, ok, err := r.line()
			if !ok || err != nil {
				return false, err
			}
			if len(header) == 0 || header[0] != '$' {
				return false, ProtocolError(fmt.Sprintf("expected '$', got %q", header[:min(1, len(header))]))
			}
			n, ok := number(header[1:])
			if !ok || n < 0 || n > maxRedisBulk {
				return false, ProtocolError("invalid bulk length")
			}
			r.bulk = int(n)
			r.checkSize()
		}
		if r.dropped != nil {
			r.drop()
		}
		rest := r.buf[r.start+r.pos : r.end]
		if len(rest) < r.bulk+2 {
			return false, nil
		}
		if rest[r.bulk] != '\r' || rest[r.bulk+1] != '\n' {
			return false, ProtocolError("an argument is longer than its header says")
		}
		if r.dropped == nil {
			r.marks = append(r.marks, r.pos, r.pos+r.bulk)
			r.size += r.bulk
		}
		r.pos += r.bulk + 2
		r.missing, r.bulk = r.missing-1, -1
	}
	return true, nil
}

// checkSize begins to skip the command if its next argument does not fit.
func (r *Reader) checkSize() {
	switch {
	case r.dropped != nil:
	case r.bulk > maxArg:
		r.skip(ErrLongArgument)
	case r.size+r.bulk > r.Limit.Bytes:
		r.skip(ErrTooLarge)
	default:
		return
	}
	r.skippedBytes += int64(r.bulk)
}

// skip makes the reader discard the command, and return err for it.
func (r *Reader) skip(err error) {
	const enough = 4 // for the first key of EVAL
	r.dropped = err
	r.skipped = nil
	r.skippedBytes = int64(r.size)
	parsed := r.appendMarked(slices.Clip(r.earlier.args[:min(len(r.earlier.args), enough)]))
	for _, arg := range parsed[:min(len(parsed), enough)] {
		r.skipped = append(r.skipped, bytes.Clone(arg[:min(len(arg), MaxLine)]))
	}
	if r.earlier.bytes > 0 {
		r.leaveChunks()
	}
}

// Skipped returns the beginnings of the first arguments of the last command that was too large, as far
// as they had arrived when that became clear.
func (r *Reader) Skipped() [][]byte { return r.skipped }

// SkippedBytes returns the total size of the arguments of that command, or 1 GiB if that is less.
func (r *Reader) SkippedBytes() int { return int(min(r.skippedBytes, 1<<30)) }

// drop discards the parsed data, and the part of the next argument that has
// arrived.
func (r *Reader) drop() {
	n := min(r.bulk, r.end-r.start-r.pos)
	r.bulk -= n
	r.start += r.pos + n
	r.pos, r.marks = 0, r.marks[:0]
}

// line parses the next line and returns it without its end. ok is false if the line
// has not arrived completely.
func (r *Reader) line() (line []byte, ok bool, err error) {
	rest := r.buf[r.start+r.pos : r.end]
	n := bytes.IndexByte(rest[:min(len(rest), MaxLine)], '\n')
	switch {
	case n < 0 && len(rest) >= MaxLine:
		return nil, false, ProtocolError("too big a line")
	case n < 0:
		return nil, false, nil
	}
	r.pos += n + 1
	return bytes.TrimSuffix(rest[:n], []byte("\r")), true, nil
}

// number parses a decimal number of the protocol.
func number(b []byte) (n int64, ok bool) {
	negative := len(b) > 0 && b[0] == '-'
	if negative {
		b = b[1:]
	}
	if len(b) == 0 || len(b) > 18 {
		return 0, false
	}
	for _, c := range b {
		if c < '0' || c > '9' {
			return 0, false
		}
		n = 10*n + int64(c-'0')
	}
	if negative {
		n = -n
	}
	return n, true
}

// Release frees an unusually large buffer if it is empty. All arguments become
// invalid.
func (r *Reader) Release() {
	if r.start == r.end && r.missing == 0 && r.Memory() > KeptBuffer {
		*r = *NewReader(r.src, r.Limit)
	}
}

// Fill reads more data from the connection. All arguments become invalid.
func (r *Reader) Fill() error { return r.FillFrom(r.src) }

// Full reports whether the input has filled the buffer, so that more has probably arrived.
func (r *Reader) Full() bool { return r.end == len(r.buf) }

// Grow continues in a buffer of twice the size, and reports whether it has. The arguments stay valid,
// because the earlier buffers stay with the caller. admit gets the total size of all buffers, and may
// forbid one beyond [KeptBuffer].
func (r *Reader) Grow(admit func(bytes int) bool) bool {
	size := 2 * len(r.buf)
	if r.Large() || size > maxReadAhead {
		return false
	}
	if size > KeptBuffer && !admit(2*size) {
		return false
	}
	larger := make([]byte, size)
	r.end = copy(larger, r.buf[r.start:r.end])
	r.start = 0
	r.buf = larger
	return true
}

// Extend is like [Reader.FillFrom], but the arguments stay valid. It reports whether it has read anything.
// The buffer must not be full.
func (r *Reader) Extend(src io.Reader) bool {
	n, _ := src.Read(r.buf[r.end:]) // a later read returns a lasting error again
	r.end += n
	return n > 0
}

// Detach leaves the memory of the last arguments to the caller, so that they stay valid.
func (r *Reader) Detach() {
	r.buf = bytes.Clone(r.buf)
	r.args = nil
}

// FillFrom is like Fill, for data that were read from the connection earlier.
func (r *Reader) FillFrom(src io.Reader) error {
	switch {
	case r.needsChunk():
		r.nextChunk()
	case r.start == r.end:
		r.start, r.end = 0, 0
	case r.end == len(r.buf):
		buf := r.buf
		if r.start < len(buf)/2 {
			buf = make([]byte, r.nextBufferSize())
		}
		r.end = copy(buf, r.buf[r.start:r.end])
		r.buf, r.start = buf, 0
	}
	n, err := src.Read(r.buf[r.end:])
	r.end += n
	if n > 0 {
		return nil
	}
	return err
}

// nextBufferSize returns the size to which the full buffer grows. Once a good part of a long argument has
// arrived, the buffer takes all of it. Each further doubling would copy the argument again.
func (r *Reader) nextBufferSize() int {
	doubled := 2 * len(r.buf)
	if len(r.buf) < KeptBuffer || r.dropped != nil {
		return doubled
	}
	return max(doubled, r.pos+r.bulk+MaxLine)
}
