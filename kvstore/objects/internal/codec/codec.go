// Package codec stores Go values as JSON without losing any part of them. [Check] refuses types that
// would lose something, and a [Document] keeps the fields that its type does not know.
package codec

import (
	"bytes"
	"fmt"
	"reflect"

	"github.com/go-json-experiment/json"
	jsonv1 "github.com/go-json-experiment/json/v1"
)

// Unlike encoding/json, this library refuses invalid UTF-8. Its own omitempty would turn a pointer to
// an empty string into nil. Names match without case, '_' and '-', so that a field can get a tag later.
var options = json.JoinOptions(
	json.Deterministic(true), json.MatchCaseInsensitiveNames(true),
	jsonv1.FormatDurationAsNano(true), jsonv1.OmitEmptyWithLegacySemantics(true),
	formatTags{},
)

// Encode returns the JSON of a value. Equal values have equal JSON.
func Encode[T any](v *T) ([]byte, error) { return json.Marshal(v, optionsFor(reflect.TypeFor[T]())) }

// Decode returns the value of JSON, and ignores unknown fields.
func Decode[T any](data []byte) (v T, err error) {
	return decode[T](data, json.RejectUnknownMembers(false))
}

func decode[T any](data []byte, unknownFields json.Options) (T, error) {
	ofType := optionsFor(reflect.TypeFor[T]())
	var v T
	err := json.Unmarshal(data, &v, ofType, unknownFields)
	if !isAmbiguous(err) {
		return v, err
	}
	var second T
	err = json.Unmarshal(data, &second, ofType, unknownFields, firstOfSimilarNames)
	return second, err
}

// Document is a value that is being edited.
type Document[T any] struct {
	Value T
	// known is the JSON of Value before any edit. It lacks what only stored has.
	stored, known []byte
	// Unread is what Value lacks of the stored JSON.
	Unread Unread
}

// Open decodes JSON. With nil, the value is zero. Maps in the value are empty rather than nil.
func Open[T any](stored []byte) (d *Document[T], err error) {
	d = &Document[T]{stored: stored}
	if stored != nil {
		if d.Value, err = Decode[T](stored); err != nil {
			return nil, err
		}
	}
	if d.known, err = Encode(&d.Value); err != nil {
		return nil, err
	}
	if !bytes.Equal(d.known, stored) {
		d.Unread = compare[T](stored, d.known)
		d.Value, err = Decode[T](d.known)
	}
	return d, err
}

// Save returns the JSON of the edited value, with the stored fields that its type does not know. The
// error is [ErrUnknownField] if it is not certain where one of them belongs now. It is
// [ErrRounded] if the value has changed, and decoding has rounded a number.
func (d *Document[T]) Save() (data []byte, changed bool, err error) {
	if data, err = Encode(&d.Value); err != nil {
		return nil, false, err
	}
	changed = !bytes.Equal(data, d.known)
	if changed && d.Unread.Rounded != "" {
		return nil, true, fmt.Errorf("%w: %s", ErrRounded, d.Unread.Rounded)
	}
	if d.stored != nil && !bytes.Equal(d.stored, d.known) {
		data, err = keepUnknown(d.stored, d.known, data)
	}
	return data, changed, err
}

// Whole returns [ErrUnknownField] if the value lacks a stored field that is not empty or zero.
func (d *Document[T]) Whole() error {
	if bytes.Equal(d.stored, d.known) {
		return nil
	}
	for _, o := range objectsOf(d.stored, d.known) {
		if name, ok := o.valuable(); ok {
			return fmt.Errorf("%w: %q", ErrUnknownField, name)
		}
	}
	return nil
}
