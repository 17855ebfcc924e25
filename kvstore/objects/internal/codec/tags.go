package codec

import (
	"encoding"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// The tags of a struct decide how it is stored, so their meaning must not change. The JSON library
// has changed five forms since release 0.3.0, and with Go 1.27 it is a part of the standard library:
//
//	`json:",inline"`         it ignores the option, and calls it embed
//	`json:",unknown"`        the same
//	`json:",string"`         it refuses the option, unless the field is a number
//	`json:"'first name'"`    it refuses the quotes, see names.go
//	`json:",format:unix"`    it refuses the option, unless the caller enables it
//
// This file keeps their meaning. The library gets a struct with one of the first four as its twin:
// a type with the same fields in the same memory, whose tags say the same in today's words.

// formatTags enables the option format. The library recognizes it by its method. Its own function
// for this is announced to go away, and an application with a newer version must still compile.
type formatTags struct{ json.Options }

// ExperimentalSupportFormatTag is called by the library.
func (formatTags) ExperimentalSupportFormatTag() bool { return true }

// optionsByType caches the results of optionsFor.
var optionsByType sync.Map

// optionsFor returns the options for values of a type. Only a type that needs twins pays for them.
func optionsFor(t reflect.Type) json.Options {
	if cached, ok := optionsByType.Load(t); ok {
		return cached.(json.Options)
	}
	all := twins{}
	all.collect(t, map[reflect.Type]bool{})
	result := options
	if len(all) > 0 {
		encode := json.WithMarshalers(json.MarshalToFunc(all.encode))
		decode := json.WithUnmarshalers(json.UnmarshalFromFunc(all.decode))
		result = json.JoinOptions(options, encode, decode)
	}
	optionsByType.Store(t, result)
	return result
}

// twins has the twin of each struct that needs one.
type twins map[reflect.Type]twin

// twin is the type that the library gets in place of a struct.
type twin struct {
	fields reflect.Type
	// quotedNames are the stored names for which the tags of the twin have placeholders.
	quotedNames quotedNames
}

// collect adds the twins for a type and for its parts.
func (all twins) collect(t reflect.Type, seen map[reflect.Type]bool) {
	if seen[t] {
		return
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		all.collect(t.Elem(), seen)
	case reflect.Struct:
		if fields := twinOf(t, nil); fields != t {
			all[t] = twin{fields: fields, quotedNames: quotedNamesOf(fields)}
		}
		for f := range t.Fields() {
			all.collect(f.Type, seen)
		}
	}
}

// encode is called with a pointer to each part of a value. With [errors.ErrUnsupported], it leaves
// that part to the library.
func (all twins) encode(encoder *jsontext.Encoder, pointer any) error {
	v := reflect.ValueOf(pointer)
	t := v.Type().Elem()
	twin, hasTwin := all[t]
	_, appendsText := pointer.(encoding.TextAppender)
	switch {
	case isQuoted(t):
		return json.MarshalEncode(encoder, v.Elem().Field(0).Addr().Interface(), json.StringifyNumbers(true))
	case !hasTwin, has(t, encoders), appendsText:
		return errors.ErrUnsupported
	default:
		return twin.quotedNames.encode(encoder, reflect.NewAt(twin.fields, v.UnsafePointer()).Interface())
	}
}

// decode is the counterpart of encode.
func (all twins) decode(decoder *jsontext.Decoder, pointer any) error {
	v := reflect.ValueOf(pointer)
	t := v.Type().Elem()
	twin, hasTwin := all[t]
	switch {
	case isQuoted(t):
		return json.UnmarshalDecode(decoder, v.Elem().Field(0).Addr().Interface(), json.StringifyNumbers(true))
	case !hasTwin, has(t, decoders):
		return errors.ErrUnsupported
	default:
		return twin.quotedNames.decode(decoder, reflect.NewAt(twin.fields, v.UnsafePointer()).Interface())
	}
}

// twinOf returns the twin of a struct or of a pointer to one, or t if it needs none. outer are
// the structs that embed it.
func twinOf(t reflect.Type, outer []reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer && t.Name() == "" {
		return reflect.PointerTo(twinOf(t.Elem(), outer))
	}
	if t.Kind() != reflect.Struct || slices.Contains(outer, t) {
		return t
	}
	var fields []reflect.StructField
	needed := false
	for f := range t.Fields() {
		field, changed := twinField(f, append(outer, t))
		fields = append(fields, field)
		needed = needed || changed
	}
	if !needed {
		return t
	}
	return reflect.StructOf(fields)
}

// twinField returns a field of a twin, and whether the library would misread the original.
func twinField(f reflect.StructField, outer []reflect.Type) (field reflect.StructField, changed bool) {
	// reflect.StructOf cannot make all embedded or unexported fields, so a twin has none.
	field = reflect.StructField{Name: f.Name, Type: f.Type, Tag: f.Tag}
	if !f.IsExported() {
		field.Name = fmt.Sprintf("Unexported_%d", f.Index[0])
	}
	tag := f.Tag.Get("json")
	if unquoted, hadQuotes := withoutQuotes(tag); hadQuotes {
		tag = unquoted
		field.Tag = reflect.StructTag(fmt.Sprintf("json:%q", tag))
		changed = true
	}
	name, rest, _ := strings.Cut(tag, ",")
	words := strings.Split(rest, ",")
	inlined := tag == ",inline" || tag == ",unknown"
	switch {
	case tag == "-", !f.IsExported() && !f.Anonymous:
		field.Tag = `json:"-"`
	case inlined, tag == ",embed", f.Anonymous && name == "":
		field.Tag = `json:",embed"`
		field.Type = twinOf(f.Type, outer) // the library does not call encode for an embedded struct
		changed = field.Type != f.Type || inlined && !f.Anonymous
	case slices.Contains(words, "string") && !isNumber(f.Type) && !strings.Contains(rest, "format:"):
		words = slices.DeleteFunc(words, func(word string) bool { return word == "string" })
		tag = strings.Join(append([]string{name}, words...), ",")
		field.Tag = reflect.StructTag(fmt.Sprintf("json:%q", tag))
		field.Type = quoted(f.Type)
		changed = true
	}
	return field, changed
}

func isNumber(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	zero := reflect.Zero(t)
	return zero.CanInt() || zero.CanUint() || zero.CanFloat()
}

const quotedTag = `codec:"quoted"`

// quoted returns a type that is stored like t, but with all its numbers as strings: ["1","2"].
func quoted(t reflect.Type) reflect.Type {
	return reflect.StructOf([]reflect.StructField{{Name: "Value", Type: t, Tag: quotedTag}})
}

func isQuoted(t reflect.Type) bool {
	return t.Kind() == reflect.Struct && t.NumField() == 1 && t.Field(0).Tag == quotedTag
}
