package exchange

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/go-json-experiment/json/jsontext"
)

// jsonDecoder reads JSON piece by piece, and knows the current line. Unlike encoding/json, its
// decoder refuses invalid Unicode instead of replacing it.
type jsonDecoder struct {
	*jsontext.Decoder
	in *meter
}

func newJSONDecoder(t *text) jsonDecoder {
	in := &meter{from: t, lineEnd: []byte("\n")}
	if !bytes.Contains(t.head, in.lineEnd) && bytes.Contains(t.head, []byte("\r")) {
		in.lineEnd = []byte("\r")
	}
	return jsonDecoder{jsontext.NewDecoder(in, jsontext.AllowDuplicateNames(true)), in}
}

// meter counts the lines that a decoder reads, and stops it within a row that is too long.
type meter struct {
	from            io.Reader
	lineEnd         []byte
	lines, rowBytes int
}

func (m *meter) Read(p []byte) (int, error) {
	if m.rowBytes > maxRowBytes {
		return 0, errLongRow
	}
	n, err := m.from.Read(p[:min(len(p), 4<<10)]) // beginRow searches all that is read ahead
	m.rowBytes += n
	m.lines += bytes.Count(p[:n], m.lineEnd)
	return n, err
}

// beginRow returns the line of the next token, and starts the limit of a row there.
func (d jsonDecoder) beginRow() (line int) {
	d.PeekKind()
	d.in.rowBytes = 0
	return 1 + d.in.lines - bytes.Count(bytes.TrimLeft(d.UnreadBuffer(), ", \t\r\n"), d.in.lineEnd)
}

// object reads an object. It calls member with each name, which must then read the value. It returns
// io.EOF at the end of the input.
func (d jsonDecoder) object(member func(name string) error) error {
	return d.enclosed('{', '}', func() error {
		name, err := d.ReadToken()
		if err != nil {
			return inWords(err)
		}
		return member(name.String())
	})
}

// enclosed reads an array or an object, by calling element until it ends.
func (d jsonDecoder) enclosed(begin, end jsontext.Kind, element func() error) error {
	if token, err := d.ReadToken(); err != nil {
		return inWords(err)
	} else if token.Kind() != begin {
		return fmt.Errorf("expected %v, found %v: %s", begin, token.Kind(), jsonAdvice)
	}
	for d.PeekKind() != end {
		if err := element(); err != nil {
			return err
		}
	}
	_, err := d.ReadToken()
	return inWords(err)
}

// value reads a value. It returns the content of a string, nil for null, and otherwise the JSON
// as it was typed.
func (d jsonDecoder) value() ([]byte, error) {
	switch v, err := d.ReadValue(); {
	case err != nil:
		return nil, inWords(err)
	case v.Kind() == 'n':
		return nil, nil
	case v.Kind() == '"':
		return jsontext.AppendUnquote([]byte{}, v)
	default:
		return bytes.Clone(v), nil
	}
}

const jsonAdvice = `write one object in each line, like {"key":"ann","value":"1"}`

// inWords rewrites an error of the decoder so that it names the fix.
func inWords(err error) error {
	syntax, ok := errors.AsType[*jsontext.SyntacticError](err)
	switch {
	case errors.Is(err, errLongRow):
		return errLongRow
	case errors.Is(err, io.ErrUnexpectedEOF):
		return errors.New("the JSON ends too early: check whether the file was truncated")
	case !ok:
		return err
	case strings.Contains(syntax.Err.Error(), "surrogate"):
		return errors.New("a string has half of a surrogate pair, which is not text: put binary data into key_base64 or value_base64")
	default:
		return fmt.Errorf("not valid JSON: %w: %s", syntax.Err, jsonAdvice)
	}
}
