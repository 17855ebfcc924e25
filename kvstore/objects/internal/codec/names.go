package codec

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
	jsonv1 "github.com/go-json-experiment/json/v1"
)

// This file matches stored names with fields as release 0.3.0 does, where the JSON library no longer would.

var delimiters = strings.NewReplacer("_", "", "-", "")

// similar reports whether two names differ only in case, '_' and '-'.
func similar(a, b string) bool {
	return strings.EqualFold(delimiters.Replace(a), delimiters.Replace(b))
}

// isAmbiguous reports whether decoding has failed because a stored name is similar to several fields, as
// "userId" is to UserID and User_ID. The library does not export this error.
func isAmbiguous(err error) bool {
	e, ok := errors.AsType[*json.SemanticError](err)
	return ok && e.Err != nil && e.Err.Error() == "ambiguous object member name"
}

// firstOfSimilarNames decodes an ambiguous name into the first of those fields. It also rewords all errors,
// so only a value with such a name uses it.
var firstOfSimilarNames = jsonv1.ReportErrorsWithLegacySemantics(true)

// A tag such as `json:"'width,height'"` has a name that the library cannot read from any tag. The twin of
// its struct has a placeholder there, and the name takes its place in the JSON. A placeholder is this
// character for private use, followed by the name in hexadecimal digits.
const placeholderMark = "\ue000"

// nameInQuotes matches the start of such a tag, and captures the text between the quotes.
var nameInQuotes = regexp.MustCompile(`^'((?:[^'\\]|\\.)*)'`)

// asGoString turns that text into the content of a string in double quotes.
var asGoString = strings.NewReplacer(`\\`, `\\`, `\"`, `\"`, `\'`, `'`, `"`, `\"`)

// withoutQuotes rewrites a tag whose name is in single quotes.
func withoutQuotes(tag string) (rewritten string, hadQuotes bool) {
	match := nameInQuotes.FindStringSubmatch(tag)
	if match == nil {
		return tag, false
	}
	name, err := strconv.Unquote(`"` + asGoString.Replace(match[1]) + `"`)
	if err != nil {
		return tag, false // the library refuses it
	}
	if name == "" || name == "-" || strings.ContainsAny(name, ",\\'\"`") {
		name = placeholderOf(name)
	}
	return name + tag[len(match[0]):], true
}

func placeholderOf(name string) string { return placeholderMark + hex.EncodeToString([]byte(name)) }

// nameOf is the inverse of placeholderOf.
func nameOf(placeholder string) (name string, ok bool) {
	digits, marked := strings.CutPrefix(placeholder, placeholderMark)
	decoded, err := hex.DecodeString(digits)
	return string(decoded), marked && err == nil
}

// quotedNames are the names for which the tags of a twin have placeholders.
type quotedNames []string

// quotedNamesOf returns those of a twin and of the twins that it embeds.
func quotedNamesOf(t reflect.Type) (names quotedNames) {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct || t.Name() != "" { // a twin has no name
		return nil
	}
	for f := range t.Fields() {
		inTag, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		if name, ok := nameOf(inTag); ok {
			names = append(names, name)
		} else if options == "embed" {
			names = append(names, quotedNamesOf(f.Type)...)
		}
	}
	return names
}

// encode writes the twin behind a pointer, with the names in place of their placeholders.
func (names quotedNames) encode(encoder *jsontext.Encoder, twin any) error {
	if len(names) == 0 {
		return json.MarshalEncode(encoder, twin)
	}
	object, err := json.Marshal(twin, encoder.Options())
	if err != nil {
		return err
	}
	object, err = renameMembers(object, names.stored)
	if err != nil {
		return err
	}
	return encoder.WriteValue(object)
}

// decode is the counterpart of encode.
func (names quotedNames) decode(decoder *jsontext.Decoder, twin any) error {
	if len(names) == 0 || decoder.PeekKind() != '{' {
		return json.UnmarshalDecode(decoder, twin)
	}
	object, err := decoder.ReadValue()
	if err != nil {
		return err
	}
	object, err = renameMembers(object, names.inTwin)
	if err != nil {
		return err
	}
	return json.Unmarshal(object, twin, decoder.Options())
}

// stored returns the name under which a member of the twin is stored.
func (names quotedNames) stored(inTwin string) string {
	if name, ok := nameOf(inTwin); ok && slices.Contains(names, name) {
		return name
	}
	return inTwin
}

// inTwin returns the name by which the twin knows a stored member.
func (names quotedNames) inTwin(stored string) string {
	if slices.Contains(names, stored) {
		return placeholderOf(stored)
	}
	for _, name := range names {
		if similar(name, stored) {
			return placeholderOf(name)
		}
	}
	return stored
}

// renameMembers returns a JSON object with other names for its members, in the same order.
func renameMembers(object jsontext.Value, rename func(string) string) (jsontext.Value, error) {
	in := jsontext.NewDecoder(bytes.NewReader(object))
	if _, err := in.ReadToken(); err != nil {
		return nil, err
	}
	var members [][]byte
	for in.PeekKind() != '}' {
		name, err := in.ReadToken()
		if err != nil {
			return nil, err
		}
		member, err := jsontext.AppendQuote(nil, rename(name.String()))
		if err != nil {
			return nil, err
		}
		value, err := in.ReadValue()
		if err != nil {
			return nil, err
		}
		members = append(members, fmt.Appendf(member, ":%s", []byte(value)))
	}
	return fmt.Appendf(nil, "{%s}", bytes.Join(members, []byte(","))), nil
}
