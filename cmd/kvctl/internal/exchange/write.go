package exchange

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
)

const (
	// percent in the column "escaped" says that the key and the other text of a row are percent-encoded.
	// The usual apostrophe before a formula could not be told from one that belongs to the value.
	percent = "percent"
	// incomplete ends a failed export. The open quote makes it invalid as JSON and as CSV.
	incomplete = `"kvctl export failed and this file is incomplete`
	flushBytes = 64 << 10
)

// Columns says what CSV needs columns for, beyond strings in database 0.
type Columns struct{ Databases, Collections bool }

// Write writes the records that scan passes to its argument, as CSV or JSON Lines. If scan fails,
// the output ends with a line that [Read] refuses.
func Write(to io.Writer, f Format, columns Columns, scan func(use func(bulk.Record) error) error) error {
	var rows bytes.Buffer // it passes on only whole rows
	encode := jsonEncoder(&rows)
	if f == CSV {
		encode = csvEncoder(&rows, columns)
	}
	err := scan(func(r bulk.Record) error {
		err := encode(r)
		if err == nil && rows.Len() >= flushBytes {
			_, err = rows.WriteTo(to)
		}
		return err
	})
	if err != nil {
		fmt.Fprintln(to, incomplete)
		return err
	}
	_, err = rows.WriteTo(to)
	return err
}

func jsonEncoder(to *bytes.Buffer) func(bulk.Record) error {
	return func(r bulk.Record) error {
		line, err := r.AppendLine(to.AvailableBuffer())
		to.Write(line)
		return err
	}
}

// csvEncoder writes the header. The column escaped is the last, so a row that is cut short lacks it.
func csvEncoder(to *bytes.Buffer, columns Columns) func(bulk.Record) error {
	if columns.Databases {
		to.WriteString("db,")
	}
	if columns.Collections {
		to.WriteString("key," + collectionColumns + ",expires,escaped\n")
	} else {
		to.WriteString("key,value,expires,escaped\n")
	}
	table := csv.NewWriter(to)
	return func(r bulk.Record) error {
		if r.Part != nil && !columns.Collections {
			return fmt.Errorf("the key %v became a %s after the header was written, which has no columns for that: rerun the command", r, r.Part.Type)
		}
		if r.Part == nil || len(r.Part.Elements) == 0 {
			return table.WriteAll([][]string{columns.row(r, 0, nil)})
		}
		rows := make([][]string, len(r.Part.Elements))
		for i, e := range r.Part.Elements {
			rows[i] = columns.row(r, i, e)
		}
		return table.WriteAll(rows)
	}
}

// row returns the cells of a string, or of the element with an index in its part.
func (c Columns) row(r bulk.Record, index int, e collection.Element) (row []string) {
	if c.Databases {
		row = append(row, strconv.Itoa(r.Database))
	}
	cells := cellsOf(r, e)
	row = append(row, cells.key)
	if c.Collections {
		row = append(row, typedCells(r.Part, index, cells)...)
	} else {
		row = append(row, cells.content)
	}
	expires, escaped := "", ""
	if !r.Expires.IsZero() {
		expires = r.Expires.Format(time.RFC3339Nano)
	}
	if cells.escaped {
		escaped = percent
	}
	return append(row, expires, escaped)
}

// signedNumber matches the only text that begins with a sign, and is no formula to a spreadsheet.
var signedNumber = regexp.MustCompile(`^[+-](\d+\.?\d*|\.\d+)([eE][+-]?\d+)?$`)

// escapeCell is like [escapeText], but leaves a number as it is.
func escapeCell(text string) (safe string, needed bool) {
	safe, needed = escapeText(text)
	if needed && signedNumber.MatchString(text) {
		return text, false
	}
	return safe, needed
}

// escapeText percent-encodes what could begin a formula and what is not text, and reports whether
// it found any. A spreadsheet that expects another separator ignores our quotes, so a cell may also
// begin after a separator or a line break within the text.
func escapeText(text string) (safe string, needed bool) {
	const hex = "0123456789ABCDEF"
	var b strings.Builder
	b.Grow(len(text))
	for atStart := true; text != ""; {
		r, size := utf8.DecodeRuneInString(text)
		unsafe := r == utf8.RuneError || r != '\n' && unicode.IsControl(r) || atStart && strings.ContainsRune("=+-@＝＋－＠", r)
		if needed = needed || unsafe; unsafe || r == '%' {
			for _, c := range []byte(text[:size]) {
				b.Write([]byte{'%', hex[c>>4], hex[c&15]})
			}
		} else {
			b.WriteString(text[:size])
		}
		atStart = r == ';' || r == ',' || r == '|' || r == '\n' || atStart && (r == '"' || unicode.IsSpace(r) || unicode.Is(unicode.Cf, r))
		text = text[size:]
	}
	return b.String(), needed
}
