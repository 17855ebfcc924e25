package api

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
	jsonv1 "github.com/go-json-experiment/json/v1"
)

// strict accepts what encoding/json accepts, such as names in another case, but nothing that it would drop or replace.
var strict = json.JoinOptions(
	jsonv1.DefaultOptionsV1(),
	json.RejectUnknownMembers(true),
	jsontext.AllowDuplicateNames(false),
	jsontext.AllowInvalidUTF8(false),
	jsonv1.ReportErrorsWithLegacySemantics(false), // it would read the text twice
)

var errNotUnicode = Errorf(CodeBadRequest, "a string is not valid Unicode: send binary data as base64 in key_base64, keys_base64 or value_base64")

// Unmarshal decodes a request that is one JSON value. Unlike encoding/json it
// returns an error for unknown fields, repeated fields and invalid Unicode.
func Unmarshal(b []byte, into any) error {
	err := json.Unmarshal(b, into, strict)
	if malformed, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		return explainSyntax(b, malformed)
	}
	if wrong, ok := errors.AsType[*json.SemanticError](err); ok {
		return explainValue(wrong)
	}
	return err
}

// explainSyntax returns why a text is not strict JSON. The library has no error value for invalid Unicode, but
// that is the only cause left if a lenient decoder accepts the text.
func explainSyntax(b []byte, malformed *jsontext.SyntacticError) error {
	if errors.Is(malformed, jsontext.ErrDuplicateName) {
		return fmt.Errorf("field %q appears twice", malformed.JSONPointer.LastToken())
	}
	lenient := jsonv1.NewDecoder(bytes.NewReader(b))
	err := lenient.Decode(new(struct{}))
	switch {
	case errors.Is(err, io.EOF):
		return errors.New("it is empty")
	case errors.Is(err, io.ErrUnexpectedEOF), errors.As(err, new(*jsonv1.SyntaxError)):
		return err
	case !jsonv1.Valid(b):
		return errors.New("there is more data after the JSON value")
	default:
		return errNotUnicode
	}
}

// explainValue returns why a value does not fit its field, in terms of JSON instead of Go types.
func explainValue(wrong *json.SemanticError) error {
	got := kindNames[wrong.JSONKind]
	switch {
	case errors.Is(wrong, json.ErrUnknownName):
		return fmt.Errorf("unknown field %q", wrong.JSONPointer.LastToken())
	case errors.As(wrong, new(base64.CorruptInputError)):
		return fmt.Errorf("a field is not valid base64 (use the standard alphabet): %w", wrong.Err)
	case len(wrong.JSONValue) > 0: // a fraction, or a number out of range
		got += " " + string(wrong.JSONValue)
	case wrong.Err != nil: // the error of a type that decodes itself
		return wrong.Err
	}
	if field := fieldOf(wrong.JSONPointer); field != "" {
		return fmt.Errorf("%s: expected %s, got %s", field, nameOf(wrong.GoType), got)
	}
	return fmt.Errorf("expected %s, got %s", nameOf(wrong.GoType), got)
}

// kindNames has the word for each kind of value, except null, which fits every field.
var kindNames = map[jsontext.Kind]string{'t': "bool", 'f': "bool", '"': "string", '0': "number", '[': "array", '{': "object"}

// fieldOf returns the path of a field without the indexes in arrays, such as "commands.key".
func fieldOf(pointer jsontext.Pointer) string {
	var path []string
	for part := range pointer.Tokens() {
		if isIndex := strings.Trim(part, "0123456789") == ""; !isIndex {
			path = append(path, part)
		}
	}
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
