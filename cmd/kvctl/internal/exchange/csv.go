package exchange

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
)

func (r *reader) readCSV() error {
	h, err := r.findHeader()
	if err != nil {
		return err
	}
	if _, err := r.text.Discard(h.offset); err != nil {
		return err
	}
	s := cellScanner{in: r.text.Reader, separator: h.separator, lines: h.lines, trim: true}
	if !r.NoHeader {
		if _, err := s.next(); err != nil {
			return atLine(h.lines+1, err)
		}
	}
	s.trim = r.Blanks == TrimBlanks
	r.doubtsBlanks = h.padded && r.Blanks == ""
	r.survey.hasTypes = slices.Contains(h.fields, typeName) || slices.Contains(h.extras, typeName)
	for {
		line := s.lines + 1
		cells, err := s.next()
		if err != nil {
			return ignoreEOF(atLine(line, err))
		}
		// The rows of an export have all their cells, and a line end.
		if !s.atLineEnd() && len(withoutEmptyEnd(cells)) > 0 && len(cells) <= slices.Index(h.fields, escaped) {
			return atLine(line, errors.New("the file ends within this row: check whether it was truncated, or end the line"))
		}
		if err := r.addCells(h, line, cells); err != nil {
			return err
		}
	}
}

func (r *reader) addCells(h header, line int, cells []cell) error {
	filled := withoutEmptyEnd(cells)
	if len(filled) == 0 {
		return nil
	}
	sameName := func(c cell, name string) bool { return string(bytes.Trim(c.text, blanks+byteOrderMark)) == name }
	if !r.NoHeader && slices.EqualFunc(filled, h.names, sameName) {
		if !r.headerRepeated {
			r.note("line %d repeats the header; such rows are not imported", line)
		}
		r.headerRepeated = true
		return nil
	}
	if !r.NoHeader && h.isAnother(cells, r.Options) {
		return atLine(line, errors.New("this row looks like a different header, as in concatenated files: import each file by itself"))
	}
	if r.NoHeader && bytes.HasPrefix(cells[0].text, []byte(byteOrderMark)) {
		return atLine(line, errors.New("this row begins with a byte order mark, as in concatenated files: import each file by itself"))
	}
	raw, err := r.rowOf(h, line, cells)
	if err != nil {
		return r.reject(line, err)
	}
	return r.take(&raw)
}

// rowOf assigns the cells to the fields of the header.
func (r *reader) rowOf(h header, line int, cells []cell) (raw rawRow, err error) {
	raw.line = line
	for i, c := range cells[:min(len(cells), len(h.fields))] {
		if h.extras[i] != ignored {
			raw.extras = append(raw.extras, extra{name: h.names[i], field: h.extras[i], value: c.text})
		}
		f := h.fields[i]
		if f == ignored {
			continue
		}
		if r.doubtsBlanks && (f == keyText || f == valueText || f == fieldName) && c.padded() {
			return raw, blanksError(c.text)
		}
		raw.fields[f] = c.text
	}
	switch {
	case len(withoutEmptyEnd(cells)) > len(h.fields):
		err = fmt.Errorf("the row has %d cells for %d columns: put quotes around a value that contains %q", len(cells), len(h.fields), h.separator)
	case len(cells) < len(h.fields) && h.complete() && !(header{fields: h.fields[:len(cells)]}).complete():
		err = fmt.Errorf("the row ends before the column %s: separate its cells with %q, or remove it", bulk.Quote(h.names[len(cells)]), h.separator)
	}
	return raw, err
}

func blanksError(text []byte) error {
	return fmt.Errorf("%s has surrounding whitespace, as the header does: use --blanks trim to remove it, or --blanks keep to import it", bulk.Quote(string(text)))
}
