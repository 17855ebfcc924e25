package exchange

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// This file decides whether the values of a file are base64. Consul's {"key":"a","flags":0,"value":"aGk="}
// has the same fields after jq has decoded it, and a plain value such as "true" is valid base64 too. One
// row cannot tell these apart, so the rows with the fields of such a store wait until the whole file is read.

// Base64 says what to do with values that may be base64. By default, the content decides.
type Base64 string

const (
	// DecodeBase64 decodes the values of all rows, and also the keys of etcd's entries.
	DecodeBase64 Base64 = "decode"
	// KeepBase64 stores the values as they are written.
	KeepBase64 Base64 = "keep"
)

// base64Survey is what the rows with an [origin] show about their encoding.
type base64Survey struct {
	// origin and line describe the first such row.
	origin origin
	line   int
	// encoded counts the values that are base64 of text or have padding, and plain those that are no base64.
	// Of the others, words counts those such as "true" and "1234", and unclear the rest.
	encoded, plain, words, unclear int
	firstPlainLine                 int
	// firstStrayLine is the first row that has a value, but no origin.
	firstStrayLine int
	hasValues      bool
	// hasOtherExtras is set if a row has an extra that Consul does not write.
	hasOtherExtras bool
}

// wordOrNumber matches text that is valid base64 only by chance, if at all.
var wordOrNumber = regexp.MustCompile(`^[A-Z]?[a-z\d/]+$`)

// observe adds a row to the survey. It reports whether the meaning of the row depends on the result.
func (s *base64Survey) observe(raw *rawRow) (inDoubt bool) {
	from := raw.origin()
	if from == noOrigin {
		if s.firstStrayLine == 0 && len(raw.fields[valueText]) > 0 {
			s.firstStrayLine = raw.line
		}
		return false
	}
	if s.line == 0 {
		s.origin, s.line = from, raw.line
	}
	s.hasValues = s.hasValues || !raw.lacksValue()
	s.hasOtherExtras = s.hasOtherExtras || slices.ContainsFunc(raw.extras, func(e extra) bool {
		return !slices.Contains([]field{anyFlags, consulFlags, consulIndex, consulProperty}, e.field)
	})
	for _, f := range from.encodedFields() {
		s.count(raw.fields[f], raw.line)
	}
	return true
}

func (s *base64Survey) count(value []byte, line int) {
	if len(value) == 0 {
		return
	}
	decoded, err := decodeBase64(value)
	text, _ := api.Text(decoded)
	switch {
	case err != nil:
		s.plain++
		s.firstPlainLine = cmp.Or(s.firstPlainLine, line)
	case text != nil, bytes.HasSuffix(value, []byte("=")):
		s.encoded++
	case wordOrNumber.Match(value):
		s.words++
	default:
		s.unclear++
	}
}

func decodeBase64(text []byte) ([]byte, error) {
	return base64.StdEncoding.Strict().AppendDecode([]byte{}, bytes.TrimSpace(text))
}

// surveysBase64 reports whether the content decides on the encoding.
func (o Options) surveysBase64() bool {
	return o.Base64 == "" && (o.ValueColumn == "" || strings.EqualFold(o.ValueColumn, "value"))
}

// decideBase64 reports whether the rows with an origin are encoded. It returns an error if that is unclear.
func (r *reader) decideBase64() (encoded bool, err error) {
	s := &r.encodings
	switch {
	case s.line == 0, s.plain > s.encoded:
		return false, nil
	case !s.hasValues && s.origin == fromEtcd:
		return false, errKeysOnly
	case !s.hasValues:
		return false, nil
	case s.encoded+s.unclear == 0:
		return s.words == 0, nil // with only empty values, decoding turns Consul's null into ""
	}
	if doubt := r.base64Doubt(); doubt != "" {
		return false, fmt.Errorf("this looks like %s, which has base64, but %s: "+
			"use --base64 decode to decode the values, or --base64 keep to store them as they are written", s.origin, doubt)
	}
	r.note("this is %s, so its base64 is decoded; --base64 keep stores the text instead", s.origin)
	return true, nil
}

// base64Doubt says why the file may not be an encoded dump, or returns "".
func (r *reader) base64Doubt() string {
	switch s := &r.encodings; {
	case s.origin == fromUnknownStore:
		return "the file has no known layout"
	case s.plain > 0:
		return fmt.Sprintf("line %d has other text", s.firstPlainLine)
	case s.encoded == 0:
		return "no value decodes to text"
	case s.origin != fromEtcd && (len(r.ignored) > 0 || s.hasOtherExtras):
		return "the file has fields that Consul does not write"
	case s.firstStrayLine != 0:
		return fmt.Sprintf("line %d lacks the fields of a dump", s.firstStrayLine)
	default:
		return ""
	}
}
