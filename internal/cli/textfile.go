package cli

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// This file turns the bytes of a file into UTF-8 text. It never guesses an encoding, and
// never replaces invalid text.

// InvalidTextError is returned for text that is not valid in its encoding.
type InvalidTextError struct{ Line int }

// Error names the line, but not its text, which may be a secret.
func (e InvalidTextError) Error() string {
	return fmt.Sprintf("line %d: the text is corrupted or has another encoding: save the file as UTF-8", e.Line)
}

// NewTextReader returns the text of a file without its byte order mark. That mark selects UTF-8 or
// UTF-16. A file without one has the encoding enc, or UTF-8 if enc is nil.
//
// The reader returns the text before the first invalid character, and then an [InvalidTextError].
func NewTextReader(file io.Reader, enc encoding.Encoding) io.Reader {
	if enc == nil {
		enc = encoding.Nop
	}
	decoder := transform.Chain(strict{unicode.BOMOverride(enc.NewDecoder())}, encoding.UTF8Validator)
	return &lineCounter{text: transform.NewReader(file, decoder)}
}

// DecodeText is like [NewTextReader] for a file in memory that has a byte order mark or is UTF-8.
func DecodeText(file []byte) ([]byte, error) {
	return io.ReadAll(NewTextReader(bytes.NewReader(file), nil))
}

// strict fails where its decoder writes U+FFFD, which is how the decoders of x/text mark invalid input.
type strict struct{ decoder transform.Transformer }

func (s strict) Reset() { s.decoder.Reset() }

func (s strict) Transform(dst, src []byte, atEOF bool) (written, read int, err error) {
	written, read, err = s.decoder.Transform(dst, src, atEOF)
	at := bytes.Index(dst[:written], []byte(string(utf8.RuneError)))
	// UTF-8 is only copied, so a U+FFFD in it is from the file itself.
	if at >= 0 && !bytes.HasSuffix(src[:read], dst[:written]) {
		return at, read, encoding.ErrInvalidUTF8
	}
	return written, read, err
}

// lineCounter adds the line to the error of a decoder. Lines end with LF, CRLF or CR.
type lineCounter struct {
	text     io.Reader
	lineEnds int
	// afterCR is set if the text so far ends with CR.
	afterCR bool
}

func (c *lineCounter) Read(p []byte) (int, error) {
	n, err := c.text.Read(p)
	c.count(p[:n])
	if errors.Is(err, encoding.ErrInvalidUTF8) {
		return n, InvalidTextError{Line: c.lineEnds + 1}
	}
	return n, err
}

func (c *lineCounter) count(text []byte) {
	if len(text) == 0 {
		return
	}
	c.lineEnds += bytes.Count(text, []byte("\n")) + bytes.Count(text, []byte("\r")) - bytes.Count(text, []byte("\r\n"))
	if c.afterCR && text[0] == '\n' {
		c.lineEnds--
	}
	c.afterCR = text[len(text)-1] == '\r'
}
