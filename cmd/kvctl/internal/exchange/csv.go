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
	for {
		line := s.lines + 1
		cells, err := s.next()
		if err != nil {
			return ignoreEOF(atLine(line, err))
		}
		// The rows of an export have all their cells, and a line end.
		if !s.atLineEnd() && len(withoutEmptyEnd(cells)) > 0 && len(cells) <= slices.Index(h.fields, escaped) {
			return atLine(line, errors.New("the file ends within this row: check whether it was cut short, or end the line"))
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
		r.sink.Skip(bulk.Record{Key: h.names[0], Line: line}, "the row repeats the header")
		return nil
	}
	fields, err := r.rowOf(h, line, cells)
	if err != nil {
		return r.reject(line, err)
	}
	return r.add(line, &fields)
}

// rowOf assigns the cells to the fields of the header.
func (r *reader) rowOf(h header, line int, cells []cell) (fields row, err error) {
	for i, c := range cells[:min(len(cells), len(h.fields))] {
		f := h.fields[i]
		if f == ignored {
			continue
		}
		if h.padded && r.Blanks == "" && (f == keyText || f == valueText || f == fieldName) && c.padded() {
			return fields, fmt.Errorf("%s has blanks around it, as the header does: use --blanks trim if they are layout, or --blanks keep if they are data", bulk.Quote(string(c.text)))
		}
		before := r.text.charset
		if fields[f], err = r.text.decode(c.text); err != nil {
			return fields, err
		}
		if r.text.charset == isWindows1252 && before != isWindows1252 {
			r.note("the file is not UTF-8 and is read as Windows-1252, so line %d has %s; --encoding names another encoding", line, bulk.Quote(string(fields[f])))
		}
	}
	switch {
	case len(withoutEmptyEnd(cells)) > len(h.fields):
		err = fmt.Errorf("the row has %d cells for %d columns: put quotes around a value that contains %q", len(cells), len(h.fields), h.separator)
	case len(cells) < len(h.fields) && !(header{fields: h.fields[:len(cells)]}).complete():
		err = fmt.Errorf("the row ends before the column %s: separate its cells with %q, or remove it", bulk.Quote(h.names[len(cells)]), h.separator)
	}
	return fields, err
}
