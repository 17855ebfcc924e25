package bulk

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"
)

// This file converts between records and the lines of backups and exports. [JSON] defines the format.
// Strings are written and read without package json, which would take most of the time of a backup.

// AppendLine appends the record as [JSON], and a newline.
func (r Record) AppendLine(b []byte) (_ []byte, err error) {
	if r.Part != nil || r.Piece != nil {
		return AppendJSONLine(b, r.JSON())
	}
	b = appendData(b, `{"key`, []byte(r.Key))
	b = appendData(b, `,"value`, r.Value)
	if !r.Expires.IsZero() {
		b = append(b, `,"expires":"`...)
		if b, err = r.Expires.AppendText(b); err != nil {
			return nil, err
		}
		b = append(b, '"')
	}
	if r.Database != 0 {
		b = append(b, `,"db":`...)
		b = strconv.AppendInt(b, int64(r.Database), 10)
	}
	return append(b, "}\n"...), nil
}

// AppendJSONLine appends any value in JSON, and a newline.
func AppendJSONLine(b []byte, value any) ([]byte, error) {
	buffer := bytes.NewBuffer(b)
	encoder := json.NewEncoder(buffer)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(value)
	return buffer.Bytes(), err
}

// appendData appends a key or a value, as text or in base64. opening ends with the name of the field for text.
func appendData(b []byte, opening string, data []byte) []byte {
	b = append(b, opening...)
	if !utf8.Valid(data) || slices.ContainsFunc(data, isBinary) {
		b = append(b, `_base64":"`...)
		b = base64.StdEncoding.AppendEncode(b, data)
		return append(b, '"')
	}
	b = append(b, `":`...)
	// Some readers end a line at these separators. Only package json escapes them.
	if bytes.Contains(data, []byte("\u2028")) || bytes.Contains(data, []byte("\u2029")) {
		b, _ = AppendJSONLine(b, string(data)) // a string can always be encoded
		return bytes.TrimSuffix(b, []byte("\n"))
	}
	b, _ = jsontext.AppendQuote(b, data) // it fails only for invalid UTF-8
	return b
}

func isBinary(c byte) bool { return c < ' ' && c != '\t' && c != '\n' && c != '\r' }

// ParseLine is the inverse of [Record.AppendLine], for a line without its newline. The record shares no
// memory with the line.
func ParseLine(line []byte) (Record, error) {
	if r, ok := parseString(line); ok {
		return r, nil
	}
	var j JSON
	if err := json.Unmarshal(line, &j); err != nil {
		return Record{}, err
	}
	return j.Decode()
}

// parseString parses a string in the layout of [Record.AppendLine]. It returns false for any other line.
func parseString(line []byte) (Record, bool) {
	p := lineParser{rest: line}
	return p.record(`{"key`)
}

// lineParser consumes a line from left to right.
type lineParser struct{ rest []byte }

// record consumes the fields of a string, and the end of the line. opening is as for [appendData].
func (p *lineParser) record(opening string) (r Record, ok bool) {
	key, ok := p.data(opening)
	if !ok {
		return r, false
	}
	r.Key = string(key)
	if r.Value, ok = p.data(`,"value`); !ok {
		return r, false
	}
	if p.skip(`,"expires":`) && r.Expires.UnmarshalJSON(p.quoted()) != nil {
		return r, false
	}
	if p.skip(`,"db":`) {
		ok = p.number(&r.Database)
	}
	return r, ok && string(p.rest) == "}"
}

// number consumes an integer that is followed by another field or by the end of the object.
func (p *lineParser) number(to *int) bool {
	end := max(0, bytes.IndexAny(p.rest, ",}"))
	*to, _ = strconv.Atoi(string(p.rest[:end]))
	return p.skip(strconv.Itoa(*to)) // false unless the number is valid in JSON
}

// skip consumes text if it comes next.
func (p *lineParser) skip(text string) (found bool) {
	p.rest, found = bytes.CutPrefix(p.rest, []byte(text))
	return found
}

// data is the inverse of [appendData].
func (p *lineParser) data(opening string) (_ []byte, ok bool) {
	switch {
	case !p.skip(opening):
		return nil, false
	case p.skip(`":`):
		quoted := p.quoted()
		data, err := jsontext.AppendUnquote(make([]byte, 0, len(quoted)), quoted)
		return data, err == nil
	case p.skip(`_base64":"`):
		var encoded []byte
		encoded, p.rest, ok = bytes.Cut(p.rest, []byte(`"`))
		data, err := base64.StdEncoding.AppendDecode(nil, encoded)
		// The lengths differ if the decoder has skipped line breaks, which JSON forbids.
		return data, ok && err == nil && base64.StdEncoding.EncodedLen(len(data)) == len(encoded)
	default:
		return nil, false
	}
}

// quoted consumes a JSON string, and returns it with its quotes, or nil if it has no end. The caller validates it.
func (p *lineParser) quoted() []byte {
	line := p.rest
	for i := 1; i < len(line); i++ {
		switch line[i] {
		case '\\':
			i++
		case '"':
			p.rest = line[i+1:]
			return line[:i+1]
		}
	}
	return nil
}
