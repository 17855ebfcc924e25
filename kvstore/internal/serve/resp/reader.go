package resp

import (
	"bytes"
	"fmt"
	"io"
	"math"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
)

const (
	// readBuffer is the initial size of a connection's buffer. An idle connection
	// keeps a larger one only up to keptBuffer.
	readBuffer = 16 << 10
	keptBuffer = 64 << 10
	// maxCommand limits the memory for one command, and maxArg that for one argument. A larger
	// command is read and discarded, so that the client gets an error and can continue.
	maxCommand = 16 << 20
	maxArg     = api.MaxBatchBytes
	// Beyond these limits, the connection ends.
	maxArgs      = 1 << 20
	maxRedisBulk = 512 << 20
	// maxLine limits the length of a header.
	maxLine = 1 << 10
)

// errTooLarge is the error for a command that is too large. The reader has skipped
// the command.
const errTooLarge = refusal(command.Limit + "the command is too large")

// protocolError is the error for invalid input. The connection must be closed,
// because the start of the next command is unknown.
type protocolError string

func (e protocolError) Error() string { return "Protocol error: " + string(e) }

const errArgCount = protocolError("invalid multibulk length")

// tooManyArgs is the error for a number of arguments that only Redis accepts.
type tooManyArgs struct{ protocolError }

func (e tooManyArgs) Unwrap() error { return e.protocolError }

// reader splits the input from a client into commands. It allocates memory only for
// data that have arrived, and not for sizes that a header announces.
type reader struct {
	src io.Reader
	buf []byte
	// limit is the maximum size of a command.
	limit int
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
	// dropping: the command is too large, and its data are discarded as they
	// arrive.
	dropping bool

	args [][]byte
}

func newReader(src io.Reader, limit int) *reader {
	return &reader{src: src, buf: make([]byte, readBuffer), limit: limit, bulk: -1}
}

// next returns the next command that has arrived completely, or nil if more data
// have to be read first. The arguments are valid until the next call of fill. The
// error is errTooLarge or a protocolError.
func (r *reader) next() (args [][]byte, err error) {
	for r.missing > 0 || r.more() {
		if ok, err := r.parse(); !ok || err != nil {
			return nil, err
		}
		if r.dropping {
			r.take()
			return nil, errTooLarge
		}
		r.args = r.args[:0]
		for i := 0; i < len(r.marks); i += 2 {
			r.args = append(r.args, r.buf[r.start+r.marks[i]:r.start+r.marks[i+1]:r.start+r.marks[i+1]])
		}
		r.take()
		if len(r.args) > 0 {
			return r.args, nil
		}
	}
	return nil, nil
}

// parse parses the command at start, which may have no arguments. ok is false if it has not
// arrived completely.
func (r *reader) parse() (ok bool, err error) {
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
	if n > maxArgs {
		return false, tooManyArgs{errArgCount}
	}
	r.missing = int(max(n, 0))
	return r.arguments()
}

// more reports whether anything has arrived after the last command.
func (r *reader) more() bool { return r.start < r.end }

// take moves start behind the current command.
func (r *reader) take() {
	r.start += r.pos
	r.pos, r.marks, r.missing, r.bulk, r.dropping = 0, r.marks[:0], 0, -1, false
}

// arguments parses the missing arguments. ok is false if some have not arrived.
func (r *reader) arguments() (ok bool, err error) {
	for r.missing > 0 {
		if r.bulk < 0 {
			header, ok, err := r.line()
			if !ok || err != nil {
				return false, err
			}
			if len(header) == 0 || header[0] != '$' {
				return false, protocolError(fmt.Sprintf("expected '$', got %q", header[:min(1, len(header))]))
			}
			n, ok := number(header[1:])
			if !ok || n < 0 || n > maxRedisBulk {
				return false, protocolError("invalid bulk length")
			}
			r.bulk = int(n)
			r.dropping = r.dropping || r.bulk > maxArg || r.pos+r.bulk > r.limit
		}
		if r.dropping {
			r.drop()
		}
		rest := r.buf[r.start+r.pos : r.end]
		if len(rest) < r.bulk+2 {
			return false, nil
		}
		if rest[r.bulk] != '\r' || rest[r.bulk+1] != '\n' {
			return false, protocolError("an argument is longer than its header says")
		}
		if !r.dropping {
			r.marks = append(r.marks, r.pos, r.pos+r.bulk)
		}
		r.pos += r.bulk + 2
		r.missing, r.bulk = r.missing-1, -1
	}
	return true, nil
}

// drop discards the parsed data, and the part of the next argument that has
// arrived.
func (r *reader) drop() {
	n := min(r.bulk, r.end-r.start-r.pos)
	r.bulk -= n
	r.start += r.pos + n
	r.pos, r.marks = 0, r.marks[:0]
}

// line parses the next line and returns it without its end. ok is false if the line
// has not arrived completely.
func (r *reader) line() (line []byte, ok bool, err error) {
	rest := r.buf[r.start+r.pos : r.end]
	n := bytes.IndexByte(rest[:min(len(rest), maxLine)], '\n')
	switch {
	case n < 0 && len(rest) >= maxLine:
		return nil, false, protocolError("too big a line")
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

// release frees an unusually large buffer if it is empty. All arguments become
// invalid.
func (r *reader) release() {
	if r.start == r.end && r.missing == 0 && len(r.buf)+cap(r.marks)*argBytes/2 > keptBuffer {
		*r = *newReader(r.src, r.limit)
	}
}

// fill reads more data from the connection. All arguments become invalid.
func (r *reader) fill() error { return r.fillFrom(r.src) }

// detach leaves the memory of the last arguments to the caller, so that they stay valid.
func (r *reader) detach() {
	r.buf = bytes.Clone(r.buf)
	r.args = nil
}

// fillFrom is like fill, for data that were read from the connection earlier.
func (r *reader) fillFrom(src io.Reader) error {
	switch {
	case r.start == r.end:
		r.start, r.end = 0, 0
	case r.end == len(r.buf):
		buf := r.buf
		if r.start < len(buf)/2 {
			buf = make([]byte, 2*len(buf))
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
