package codec

import (
	"bytes"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strconv"

	"github.com/go-json-experiment/json"
)

// ErrRounded is returned if a stored number would be replaced by a less precise one.
var ErrRounded = errors.New("this version of the program would round a number")

// Unread is what stored JSON has, and its decoded value lacks.
type Unread struct {
	// Fields are the sorted names of the unknown fields at any depth, except for empty ones.
	Fields []string
	// Rounded is a stored number that the value has with less precision, or "".
	Rounded string
	// Renamed is a field of the value that the stored JSON lacks although it has unknown fields, or "".
	// The JSON of an older program only lacks fields, and that of a newer one only has unknown ones.
	// Both together mean that the data of this field may be stored under another name.
	Renamed string
}

// Misread returns an error if a field of the value may be zero only because it was renamed.
func (u Unread) Misread() error {
	if u.Renamed == "" {
		return nil
	}
	return fmt.Errorf("it lacks the field %q and has the unknown fields %q, as after a rename", u.Renamed, u.Fields)
}

// Err returns [ErrUnknownField] or [ErrRounded], or nil if everything was read.
func (u Unread) Err() error {
	switch {
	case len(u.Fields) > 0:
		return fmt.Errorf("%w: %q", ErrUnknownField, u.Fields[0])
	case u.Rounded != "":
		return fmt.Errorf("%w: %s", ErrRounded, u.Rounded)
	default:
		return nil
	}
}

// Compare returns what a value lacks of the JSON from which it was decoded. It finds nothing in a
// value that cannot be encoded.
func Compare[T any](stored []byte, value *T) Unread {
	known, err := Encode(value)
	if err != nil {
		return Unread{}
	}
	return compare[T](stored, known)
}

func compare[T any](stored, known []byte) Unread {
	if stored == nil || bytes.Equal(stored, known) {
		return Unread{}
	}
	from, _ := parse(stored)
	to, _ := parse(known)
	var u comparison
	u.add(from, to)
	mayBeRenamed := len(u.Fields) > 0 && len(u.absent) > 0
	if (mayBeRenamed || len(u.hollow) > 0) && !knowsAllFields[T](stored) {
		u.Fields = append(u.Fields, u.hollow...)
		if len(u.absent) > 0 {
			u.Renamed = slices.Min(u.absent)
		}
	}
	slices.Sort(u.Fields)
	u.Fields = slices.Compact(u.Fields)
	return u.Unread
}

func knowsAllFields[T any](stored []byte) bool {
	_, err := decode[T](stored, json.RejectUnknownMembers(true))
	return err == nil
}

// comparison collects an [Unread].
type comparison struct {
	Unread
	// hollow are the missing fields that are objects of empty values. Such a field is a zero struct
	// that omitzero has left out, or a set whose keys are data.
	hollow []string
	// absent are the fields of the value that the stored JSON lacks.
	absent []string
}

func (u *comparison) add(stored, known *node) {
	if isRounded(stored, known) {
		u.Rounded = string(stored.text)
	}
	for i := range min(len(stored.items), len(known.items)) {
		u.add(stored.items[i], known.items[i])
	}
	if known.fields == nil { // a type that decodes itself may turn an object into anything
		return
	}
	for name, field := range stored.fields {
		switch other := known.field(name); {
		case other != nil:
			u.add(field, other)
		case !field.empty():
			u.Fields = append(u.Fields, name)
		case len(field.fields) > 0:
			u.hollow = append(u.hollow, name)
		}
	}
	for _, name := range known.names {
		if stored.fields != nil && stored.field(name) == nil {
			u.absent = append(u.absent, name)
		}
	}
}

// isRounded reports whether two numbers differ, but are the same as floats. Any other difference
// is the intent of a type that decodes itself.
func isRounded(stored, known *node) bool {
	if stored.text.Kind() != '0' || known.text.Kind() != '0' || bytes.Equal(stored.text, known.text) {
		return false
	}
	before := string(bytes.TrimSpace(stored.text))
	after := string(known.text)
	if !sameFloat(before, after, 64) && !sameFloat(before, after, 32) {
		return false
	}
	exactBefore, okBefore := new(big.Rat).SetString(before)
	exactAfter, okAfter := new(big.Rat).SetString(after)
	return okBefore && okAfter && exactBefore.Cmp(exactAfter) != 0
}

func sameFloat(a, b string, bits int) bool {
	x, errA := strconv.ParseFloat(a, bits)
	y, errB := strconv.ParseFloat(b, bits)
	return errA == nil && errB == nil && x == y
}
