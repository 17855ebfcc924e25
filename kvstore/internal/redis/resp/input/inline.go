package input

import (
	"bytes"
	"encoding/hex"
	"strings"
)

// maxInline limits the length of an inline command, without the end of its line. Redis has the
// same limit.
const maxInline = 64 << 10

const (
	errInlineSize = ProtocolError("too big inline request")
	errQuotes     = ProtocolError("unbalanced quotes in request")
	// Redis never finds the end of such a line.
	errInlineNUL = ProtocolError(`NUL byte in inline request: write it as "\x00", and save files as UTF-8`)
)

const (
	// blanks may stand between arguments, but only separators end an argument without quotes.
	blanks     = " \t\r\v\f"
	separators = " \t\r"
)

// inline parses an inline command, which is a line of words. People type such commands, and write
// them into files for redis-cli --pipe. ok is false if the line has not arrived completely.
func (r *Reader) inline() (ok bool, err error) {
	rest := r.buf[r.start:r.end]
	line, _, complete := bytes.Cut(rest[:min(len(rest), maxInline+len("\r\n"))], []byte("\n"))
	size := len(line) + len("\n")
	line = bytes.TrimSuffix(line, []byte("\r"))
	switch {
	case len(line) > maxInline:
		return false, errInlineSize
	case !complete:
		return false, nil
	case bytes.IndexByte(line, 0) >= 0:
		return false, errInlineNUL
	}
	rest = bytes.TrimLeft(line, blanks)
	for len(rest) > 0 {
		start := len(line) - len(rest)
		var arg []byte
		arg, rest, err = cutArgument(rest)
		if err != nil {
			return false, err
		}
		r.marks = append(r.marks, start, start+len(arg))
		rest = bytes.TrimLeft(rest, blanks)
	}
	r.pos = size
	return true, nil
}

// cutArgument decodes the first argument of text in place, so arg begins where text does. A quote may
// open within an argument, but the closing quote must end it.
func cutArgument(text []byte) (arg, rest []byte, err error) {
	end := bytes.IndexAny(text, separators+`"'`)
	if end < 0 {
		return text, nil, nil
	}
	quote := text[end]
	if quote != '"' && quote != '\'' {
		return text[:end], text[end:], nil
	}
	arg = text[:end]
	rest = text[end+1:]
	for len(rest) > 0 && rest[0] != quote {
		b, size := unescape(rest, quote)
		arg = append(arg, b)
		rest = rest[size:]
	}
	if len(rest) == 0 {
		return nil, nil, errQuotes
	}
	rest = rest[1:] // the closing quote
	if len(rest) > 0 && strings.IndexByte(blanks, rest[0]) < 0 {
		return nil, nil, errQuotes
	}
	return arg, rest, nil
}

// controls are the letters that stand for control characters after a backslash.
var controls = map[byte]byte{'n': '\n', 'r': '\r', 't': '\t', 'b': '\b', 'a': '\a'}

// unescape decodes the first byte of a text in quotes, and returns how many bytes stand for it. In
// single quotes, only the quote itself can be escaped.
func unescape(text []byte, quote byte) (b byte, size int) {
	if len(text) < 2 || text[0] != '\\' || quote == '\'' && text[1] != '\'' {
		return text[0], 1
	}
	if text[1] == 'x' && len(text) >= 4 {
		var decoded [1]byte
		if _, err := hex.Decode(decoded[:], text[2:4]); err == nil {
			return decoded[0], 4
		}
	}
	if control, ok := controls[text[1]]; ok {
		return control, 2
	}
	return text[1], 2
}
