package exchange

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
)

// maxCells is the number of columns that spreadsheets have.
const maxCells = 16384

// cellScanner splits CSV into rows and cells. Package encoding/csv cannot do this job: it changes
// CRLF within a value to LF, knows no rows that end with CR, and has no limit for a row.
type cellScanner struct {
	in        *bufio.Reader
	separator byte
	// trim drops blanks around cells, but not within quotes.
	trim bool
	// lines counts the line ends so far, and size the bytes of the current row.
	lines, size int
	previous    byte
	buffer      []byte
	cells       []cell
}

type cell struct {
	text   []byte // never nil
	quoted bool
}

// padded reports whether the cell has blanks around it.
func (c cell) padded() bool { return !c.quoted && len(bytes.Trim(c.text, blanks)) < len(c.text) }

// filled reports whether the cell has content. DOS programs end a file with Ctrl-Z.
func (c cell) filled() bool {
	return c.quoted && len(c.text) > 0 || len(bytes.Trim(c.text, blanks+"\u00a0\x1a")) > 0
}

const blanks = " \t"

// next returns the next row, which is valid until the following call, or io.EOF.
func (s *cellScanner) next() ([]cell, error) {
	if s.previous == '\r' {
		s.skip('\n')
	}
	if _, err := s.in.Peek(1); err != nil {
		return nil, err
	}
	if s.buffer == nil {
		s.buffer = []byte{}
	}
	s.size, s.buffer, s.cells = 0, s.buffer[:0], s.cells[:0]
	for len(s.cells) < maxCells {
		end, err := s.readCell()
		if err != nil || end != s.separator {
			return s.cells, ignoreEOF(err)
		}
	}
	return nil, fmt.Errorf("the row has more than %d cells: put each key on its own line", maxCells)
}

// readCell adds a cell to the row, and returns the byte that ended it.
func (s *cellScanner) readCell() (byte, error) {
	start := len(s.buffer)
	b, err := s.readPastBlanks()
	quoted := err == nil && b == '"'
	if quoted {
		if err := s.readQuoted(); err != nil {
			return 0, err
		}
		if b, err = s.readPastBlanks(); err == nil && !s.ends(b) {
			return 0, errors.New(`text follows a closing quote: close each quote, put the whole cell in quotes, and write "" for a quote within it`)
		}
	}
	for ; err == nil && !s.ends(b); b, err = s.read() {
		s.buffer = append(s.buffer, b)
	}
	text := s.buffer[start:]
	if s.trim && !quoted {
		text = text[:len(bytes.TrimRight(text, blanks))]
	}
	s.cells = append(s.cells, cell{text, quoted})
	return b, err
}

// readQuoted reads up to and including the closing quote.
func (s *cellScanner) readQuoted() error {
	for {
		switch b, err := s.read(); {
		case errors.Is(err, io.EOF):
			return errors.New("a quote is never closed: close it, or check whether the file was truncated")
		case err != nil:
			return err
		case b == '"' && !s.skip('"'):
			return nil
		default:
			s.buffer = append(s.buffer, b)
		}
	}
}

func (s *cellScanner) ends(b byte) bool { return b == s.separator || b == '\n' || b == '\r' }

func (s *cellScanner) atLineEnd() bool { return s.previous == '\n' || s.previous == '\r' }

func (s *cellScanner) readPastBlanks() (byte, error) {
	for {
		if b, err := s.read(); err != nil || !s.trim || b == s.separator || b != ' ' && b != '\t' {
			return b, err
		}
	}
}

// skip reads the next byte if it is b.
func (s *cellScanner) skip(b byte) bool {
	next, _ := s.in.Peek(1) // the next read reports an error
	if len(next) == 0 || next[0] != b {
		return false
	}
	s.previous, _ = s.in.ReadByte()
	return true
}

func (s *cellScanner) read() (byte, error) {
	if s.size++; s.size > maxRowBytes {
		return 0, errLongRow
	}
	b, err := s.in.ReadByte()
	if b == '\r' || b == '\n' && s.previous != '\r' {
		s.lines++
	}
	s.previous = b
	return b, err
}
