package logqueue

import (
	"bytes"
	"encoding"
	"encoding/json"
	"fmt"
	"log/slog"
	"reflect"
)

// attrSize is the memory of a [slog.Attr] without its texts.
const attrSize = 40

// freezeAll returns copies of attributes that later changes of the originals do not affect, and
// their size in bytes.
func freezeAll(attrs []slog.Attr) (frozen []slog.Attr, size int) {
	frozen = make([]slog.Attr, len(attrs))
	for i, attr := range attrs {
		value, valueSize := freeze(attr.Value.Resolve())
		frozen[i] = slog.Attr{Key: attr.Key, Value: value}
		size += attrSize + len(attr.Key) + valueSize
	}
	return frozen, size
}

func freeze(v slog.Value) (frozen slog.Value, size int) {
	switch v.Kind() {
	case slog.KindString:
		return v, len(v.String())
	case slog.KindGroup:
		attrs, size := freezeAll(v.Group())
		return slog.GroupValue(attrs...), size
	case slog.KindAny:
		value, size := freezeAny(v.Any())
		return slog.AnyValue(value), size
	default:
		return v, 0
	}
}

// freezeAny returns an immutable value that the handlers of slog print like the original.
func freezeAny(value any) (frozen any, size int) {
	defer func() {
		if recover() != nil { // for example, in a method of a nil pointer
			text := fmt.Sprint(value)
			frozen, size = text, len(text)
		}
	}()
	switch value := value.(type) {
	case nil:
		return nil, 0
	case []byte:
		return bytes.Clone(value), len(value)
	case error:
		text := value.Error()
		return frozenError{text: text, cause: value}, len(text)
	}
	switch v := reflect.ValueOf(value); {
	case v.Kind() == reflect.String:
		return value, v.Len()
	case v.Kind() == reflect.Bool, v.CanInt(), v.CanUint(), v.CanFloat():
		return value, 0
	}
	text := textOf(value)
	if _, ok := value.(fmt.Stringer); ok {
		return text, len(text) // its fields may need a lock that only String takes
	}
	encoded, err := json.Marshal(value)
	if err != nil {
		return text, len(text)
	}
	return printed{text: text, json: encoded}, len(text) + len(encoded)
}

func textOf(value any) string {
	if marshaler, ok := value.(encoding.TextMarshaler); ok {
		if text, err := marshaler.MarshalText(); err == nil {
			return string(text)
		}
	}
	return fmt.Sprintf("%+v", value)
}

// frozenError has the text that an error had when it was logged.
type frozenError struct {
	text  string
	cause error
}

func (e frozenError) Error() string { return e.text }
func (e frozenError) Unwrap() error { return e.cause }

// printed has the forms that a value had when it was logged.
type printed struct {
	text string
	json []byte
}

func (p printed) String() string               { return p.text }
func (p printed) MarshalJSON() ([]byte, error) { return p.json, nil }
