package api

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// Unmarshal decodes a request that is one JSON value. Unlike [json.Unmarshal] it
// returns an error for unknown fields, repeated fields and invalid Unicode.
func Unmarshal(b []byte, into any) error {
	decoder := json.NewDecoder(bytes.NewReader(b))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(into); err != nil {
		return inWords(err)
	}
	if _, err := decoder.Token(); !errors.Is(err, io.EOF) {
		return errors.New("there is more data after the JSON value")
	}
	return checkStrings(b)
}

// inWords rewrites an error of encoding/json in terms of JSON instead of Go types.
func inWords(err error) error {
	var wrong *json.UnmarshalTypeError
	var notBase64 base64.CorruptInputError
	switch {
	case errors.As(err, new(*Error)):
		return err
	case errors.Is(err, io.EOF):
		return errors.New("it is empty")
	case errors.As(err, &notBase64):
		return fmt.Errorf("a field is not valid base64 (use the standard alphabet): %w", err)
	case errors.As(err, &wrong) && fieldOf(wrong) == "":
		return fmt.Errorf("expected %s, got %s", nameOf(wrong.Type), wrong.Value)
	case errors.As(err, &wrong):
		return fmt.Errorf("%s: expected %s, got %s", fieldOf(wrong), nameOf(wrong.Type), wrong.Value)
	}
	return errors.New(strings.TrimPrefix(err.Error(), "json: "))
}

// fieldOf returns the path of the field that has the wrong type, such as "commands.key". It is the
// same with each version of Go: 1.26 adds the names of embedded structs, and 1.27 the indexes in arrays.
func fieldOf(wrong *json.UnmarshalTypeError) string {
	path := slices.DeleteFunc(strings.Split(wrong.Field, "."), func(part string) bool {
		isIndex := strings.Trim(part, "0123456789") == ""
		return isIndex || part == "Command" // commandJSON embeds it
	})
	return strings.Join(path, ".")
}

// nameOf returns the JSON name of a Go type.
func nameOf(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Pointer:
		return nameOf(t.Elem())
	case reflect.Slice:
		if t.Elem().Kind() == reflect.Uint8 {
			return "a string in base64"
		}
		return "an array"
	case reflect.Struct:
		return "an object"
	case reflect.Bool:
		return "true or false"
	case reflect.String:
		return "a string"
	case reflect.Float64:
		return "a number"
	default:
		return "a whole number"
	}
}

// checkStrings returns an error if an object has a repeated field, or if a string
// is not valid Unicode. b must be valid JSON.
func checkStrings(b []byte) error {
	if !utf8.Valid(b) {
		return errNotUnicode
	}
	var names [][]byte // field names of all objects that are open at b[i]
	var first []int    // for each open object, the index of its first name
	for i := 0; i < len(b); i++ {
		switch b[i] {
		case '{':
			first = append(first, len(names))
		case '}':
			names = names[:first[len(first)-1]]
			first = first[:len(first)-1]
		case '"':
			begin := i + 1
			i = endOfString(b, i)
			s := b[begin:i]
			if hasLoneSurrogate(s) {
				return errNotUnicode
			}
			if !bytes.HasPrefix(bytes.TrimLeft(b[i+1:], " \t\r\n"), []byte(":")) {
				continue // it is a value
			}
			if bytes.IndexByte(s, '\\') >= 0 { // "k\u0065y" repeats "key"
				var name string
				_ = json.Unmarshal(b[begin-1:i+1], &name) // the JSON is valid
				s = []byte(name)
			}
			if slices.ContainsFunc(names[first[len(first)-1]:], func(name []byte) bool { return bytes.EqualFold(name, s) }) {
				return fmt.Errorf("field %q appears twice", s)
			}
			names = append(names, s)
		}
	}
	return nil
}

// endOfString returns the index of the quote that ends the string which begins at b[i]. b must be valid JSON.
func endOfString(b []byte, i int) int {
	for i++; b[i] != '"'; i++ {
		if b[i] == '\\' {
			i++
		}
	}
	return i
}

// elementsOf yields the JSON of each element of an array, which must be valid JSON.
func elementsOf(array []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		begin, depth := 1, 0
		last := bytes.LastIndexByte(array, ']')
		for i := 1; i <= last; i++ {
			switch c := array[i]; {
			case c == '"':
				i = endOfString(array, i)
			case i == last, c == ',' && depth == 0:
				element := bytes.TrimSpace(array[begin:i])
				if len(element) > 0 && !yield(element) {
					return
				}
				begin = i + 1
			case c == '[', c == '{':
				depth++
			case c == ']', c == '}':
				depth--
			}
		}
	}
}

var errNotUnicode = Errorf(CodeBadRequest, "a string is not valid Unicode: send binary data as base64 in key_base64, keys_base64 or value_base64")

// hasLoneSurrogate reports whether a JSON string contains half of a surrogate
// pair, such as \udcff. Some languages write that for bytes that are not UTF-8.
func hasLoneSurrogate(s []byte) bool {
	for {
		i := bytes.IndexByte(s, '\\')
		if i < 0 {
			return false
		}
		s = s[i:]
		unit := escaped(s)
		switch {
		case !utf16.IsSurrogate(unit):
			s = s[2:]
		case utf16.DecodeRune(unit, escaped(s[6:])) == utf8.RuneError:
			return true
		default:
			s = s[12:]
		}
	}
}

// escaped returns the code unit of an escape like \u00e9 at the start of s, or 0 if
// there is none.
func escaped(s []byte) rune {
	if !bytes.HasPrefix(s, []byte(`\u`)) {
		return 0
	}
	n, _ := strconv.ParseUint(string(s[2:6]), 16, 16) // the JSON is valid
	return rune(n)
}
