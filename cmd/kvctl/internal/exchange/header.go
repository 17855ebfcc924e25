package exchange

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
)

// maxTitleLines is the number of lines that may precede the header.
const maxTitleLines = 100

var (
	// separatorLine is how a file tells Excel its separator.
	separatorLine = regexp.MustCompile(`(?i)^"?sep=([\t -~])"?[,;\t]*(\r\n|\r|\n)`)
	anyLine       = regexp.MustCompile(`^[^\r\n]*(\r\n|\r|\n)?`)
)

// header describes the columns of CSV.
type header struct {
	separator byte
	names     []string
	fields    []field
	// extras has the meaning in a collection, for the columns whose field is ignored.
	extras []field
	// padded is set if there are blanks around the names.
	padded bool
	// offset and lines are the size of the text above the table.
	offset, lines int
}

// findHeader finds the first line that names a key and a value, with any of the usual separators.
func (r *reader) findHeader() (header, error) {
	var h header
	head, separators := r.text.head, []byte(",;\t|")
	if m := separatorLine.FindSubmatch(head); m != nil {
		separators, h.offset, h.lines = m[1], len(m[0]), 1
	}
	if r.Separator != 0 {
		separators = []byte{r.Separator}
	}
	if r.NoHeader && bytes.IndexByte(anyLine.Find(head), 0) >= 0 { // as in UTF-16 without a byte order mark
		return h, errBinary
	}
	if r.NoHeader {
		return r.numberColumns(h, separators)
	}
	title, titleLine := "", 1
	var above [][]byte
	for ; h.offset < len(head) && h.lines <= maxTitleLines; h.lines++ {
		for _, h.separator = range separators {
			if r.nameColumns(&h); !h.complete() && !h.namesMembers(r.Options) {
				continue
			}
			if i := slices.IndexFunc(above, h.fits); i >= 0 {
				line := h.lines - len(above) + i + 1
				r.sink.Omit(fmt.Sprintf("line %d looks like a row, but is above the header and is not imported: move the header to the top, or remove the line", line))
			} else if title != "" {
				r.note("the header is in line %d; the text above it is not imported: %s", h.lines+1, bulk.Quote(title))
			}
			return h, r.checkColumns(h)
		}
		line := anyLine.Find(head[h.offset:])
		if title == "" && len(bytes.Trim(line, ",;|\"\t \r\n")) > 0 {
			title, titleLine = string(bytes.TrimSpace(line)), h.lines+1
		}
		h.offset += len(line)
		above = append(above, line)
	}
	if bytes.IndexByte(head, 0) >= 0 {
		return h, errBinary
	}
	return h, atLine(titleLine, fmt.Errorf("%s is neither a JSON object nor a CSV header with the columns %q and %q: choose the columns with --key-column and --value-column, or use --no-header if this line is data. etcdctl needs -w json",
		bulk.Quote(title), cmp.Or(r.KeyColumn, "key"), cmp.Or(r.ValueColumn, "value")))
}

// fits reports whether a line could be a row of the table. Sorting a file can move rows above its header.
func (h header) fits(line []byte) bool {
	s := cellScanner{in: bufio.NewReader(bytes.NewReader(line)), separator: h.separator}
	cells, _ := s.next()
	filled := len(withoutEmptyEnd(cells))
	isComment := bytes.HasPrefix(line, []byte("#"))
	return !isComment && 1 < filled && filled <= len(h.fields)
}

// maxNameBytes limits the cells that [header.isAnother] compares with the names of columns.
const maxNameBytes = 64

// isAnother reports whether a row is the header of a second file: it has only names of columns, and these
// include a key and a value. No row of an export does, because its last cell is empty or "percent".
func (h header) isAnother(cells []cell, o Options) bool {
	var other header
	for _, c := range cells {
		if len(c.text) > maxNameBytes {
			return false
		}
		name := strings.Trim(string(c.text), blanks+byteOrderMark)
		f := o.fieldNamed(name)
		if f == ignored && !slices.Contains(h.names, name) {
			return false
		}
		other.fields = append(other.fields, f)
	}
	return other.complete()
}

// preview returns a scanner for the part of the table that is in the head of the file.
func (r *reader) preview(h header, trim bool) *cellScanner {
	return &cellScanner{in: bufio.NewReader(bytes.NewReader(r.text.head[h.offset:])), separator: h.separator, trim: trim}
}

// nameColumns takes the names from the row at the offset of h. A bad row has none.
func (r *reader) nameColumns(h *header) {
	cells, _ := r.preview(*h, true).next()
	h.names = nil
	h.fields = nil
	h.extras = nil
	for _, c := range withoutEmptyEnd(cells) {
		h.addColumn(string(c.text), r.Options)
	}
	h.useCollectionColumns(r.Options)
	untrimmed, _ := r.preview(*h, false).next()
	h.padded = slices.ContainsFunc(untrimmed, cell.padded)
}

func (h *header) addColumn(name string, o Options) {
	f := o.fieldNamed(name)
	inCollection := ignored
	if f == ignored {
		inCollection = o.extraNamed(name)
	}
	h.names = append(h.names, name)
	h.fields = append(h.fields, f)
	h.extras = append(h.extras, inCollection)
}

func withoutEmptyEnd(cells []cell) []cell {
	for len(cells) > 0 && !cells[len(cells)-1].filled() {
		cells = cells[:len(cells)-1]
	}
	return cells
}

// complete reports whether there are columns for the key and the value.
func (h header) complete() bool {
	has := func(f field) bool { return slices.Contains(h.fields, f) }
	return (has(keyText) || has(keyBase64)) && (has(valueText) || has(valueBase64))
}

// namesMembers reports whether the columns are enough for sets and sorted sets, which need no value.
// An example is key,type,member,score.
func (h header) namesMembers(o Options) bool {
	hasKey := slices.Contains(h.fields, keyText) || slices.Contains(h.fields, keyBase64)
	hasMember := slices.Contains(h.extras, member) || slices.Contains(h.extras, fieldName)
	allowsTypes := o.ValueColumn == "" && o.TypeColumn != NoTypeColumn
	return allowsTypes && hasKey && hasMember && slices.Contains(h.extras, typeName)
}

// checkColumns refuses two columns with one meaning, and notes those with none.
func (r *reader) checkColumns(h header) error {
	for i, f := range h.fields {
		if f == ignored {
			if h.extras[i] == ignored { // the rows decide on the others
				r.noteUnknown(cmp.Or(h.names[i], strconv.Itoa(i+1)))
			}
		} else if first := slices.Index(h.fields, f); first < i {
			return atLine(h.lines+1, fmt.Errorf("the columns %s and %s mean the same: rename or remove one", bulk.Quote(h.names[first]), bulk.Quote(h.names[i])))
		}
	}
	return nil
}

// numberColumns describes a table without a header. Its separator is the one that splits most rows.
func (r *reader) numberColumns(h header, separators []byte) (header, error) {
	var best []byte
	most, width := 0, 0
	for _, h.separator = range separators {
		if rows, cells := splitRows(r.preview(h, true)); best == nil || rows > most {
			best, most, width = []byte{h.separator}, rows, cells
		} else if rows == most {
			best = append(best, h.separator)
		}
	}
	if most > 0 && len(best) > 1 {
		return h, fmt.Errorf("both %q and %q could separate the cells: choose one with --separator", best[0], best[1])
	}
	// Unless the user has chosen columns, a third cell is more likely the rest of a value.
	if r.KeyColumn == "" && r.ValueColumn == "" {
		width = 2
	}
	h.separator = best[0]
	numbers := Options{KeyColumn: cmp.Or(r.KeyColumn, "1"), ValueColumn: cmp.Or(r.ValueColumn, "2"), TypeColumn: r.TypeColumn}
	for i := range width {
		h.addColumn(strconv.Itoa(i+1), numbers)
	}
	if !h.complete() {
		return h, fmt.Errorf("the first row has %d cells: with --no-header, set --key-column and --value-column to two numbers from 1 to %[1]d", width)
	}
	return h, r.checkColumns(h)
}

// splitRows counts the rows with several cells, and the cells of the first such row.
func splitRows(s *cellScanner) (rows, width int) {
	for {
		cells, err := s.next()
		n := len(cells)
		if err != nil {
			n++ // the head may end within a quoted cell
		}
		if n > 1 {
			rows, width = rows+1, cmp.Or(width, n)
		}
		if err != nil {
			return rows, width
		}
	}
}
