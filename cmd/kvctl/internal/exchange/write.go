package exchange

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
)

const (
	// percent in the column "escaped" says that the key and the value of a row are percent-encoded.
	// The usual apostrophe before a formula could not be told from one that belongs to the value.
	percent = "percent"
	// incomplete ends a failed export. The open quote makes it invalid as JSON and as CSV.
	incomplete = `"kvctl export failed and this file is incomplete`
	flushBytes = 64 << 10
)

// Write writes the records that scan passes to its argument, as CSV or JSON Lines. If scan fails,
// the output ends with a line that [Read] refuses. withDatabases adds the column db to CSV.
func Write(to io.Writer, f Format, withDatabases bool, scan func(use func(bulk.Record) error) error) error {
	var rows bytes.Buffer // it passes on only whole rows
	encode := jsonEncoder(&rows)
	if f == CSV {
		encode = csvEncoder(&rows, withDatabases)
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

func jsonEncoder(to io.Writer) func(bulk.Record) error {
	lines := json.NewEncoder(to)
	lines.SetEscapeHTML(false)
	return func(r bulk.Record) error { return lines.Encode(r.JSON()) }
}

// csvEncoder writes the header. The column escaped is the last, so a row that is cut short lacks it.
func csvEncoder(to *bytes.Buffer, withDatabases bool) func(bulk.Record) error {
	if withDatabases {
		to.WriteString("db,")
	}
	to.WriteString("key,value,expires,escaped\n")
	table := csv.NewWriter(to)
	return func(r bulk.Record) error {
		key, value, expires, escaped := r.Key, string(r.Value), "", ""
		if !r.Expires.IsZero() {
			expires = r.Expires.Format(time.RFC3339Nano)
		}
		safeKey, keyNeeds := escapeCell(key)
		safeValue, valueNeeds := escapeCell(value)
		if keyNeeds || valueNeeds {
			key, value, escaped = safeKey, safeValue, percent
		}
		cells := []string{strconv.Itoa(r.Database), key, value, expires, escaped}
		if !withDatabases {
			cells = cells[1:]
		}
		return table.WriteAll([][]string{cells})
	}
}

// escapeCell percent-encodes what could begin a formula and what is not text, and reports whether
// it found any. A spreadsheet that expects another separator ignores our quotes, so a cell may also
// begin after a separator or a line break within the text.
func escapeCell(text string) (safe string, needed bool) {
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
