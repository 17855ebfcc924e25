package codec

import (
	"encoding"
	"fmt"
	"reflect"
	"slices"

	"github.com/go-json-experiment/json"
)

// Check returns an error that names the first part of T that would not survive encoding. It fills a
// value of each type in T, and tries it. It trusts the types that have methods for their encoding.
func Check[T any]() error {
	t := reflect.TypeFor[T]()
	_, err := sample(t, t.String(), nil)
	return err
}

var (
	encoders = []reflect.Type{reflect.TypeFor[json.Marshaler](), reflect.TypeFor[json.MarshalerTo](), reflect.TypeFor[encoding.TextMarshaler]()}
	decoders = []reflect.Type{reflect.TypeFor[json.Unmarshaler](), reflect.TypeFor[json.UnmarshalerFrom](), reflect.TypeFor[encoding.TextUnmarshaler]()}
)

func has(t reflect.Type, methods []reflect.Type) bool {
	return slices.ContainsFunc(methods, reflect.PointerTo(t).Implements)
}

// encodesItself is false for a struct that may only have inherited the methods of an embedded field.
// These would leave out its other fields.
func encodesItself(t reflect.Type) bool {
	if t.Kind() == reflect.Struct && t.NumField() > 1 {
		for f := range t.Fields() {
			if f.Anonymous && (has(f.Type, encoders) || slices.ContainsFunc(encoders, f.Type.Implements)) {
				return false
			}
		}
	}
	return has(t, encoders)
}

// sample returns a value with as many parts set as possible. outer are the types that contain it.
func sample(t reflect.Type, path string, outer []reflect.Type) (v reflect.Value, err error) {
	v = reflect.New(t).Elem()
	switch {
	case slices.Contains(outer, t):
		return v, nil
	case has(t, encoders) && !has(t, decoders):
		return v, fmt.Errorf("%s can be encoded but not decoded: give %s the method UnmarshalJSON or UnmarshalText", path, t)
	case !encodesItself(t):
		if err := fill(v, path, append(outer, t)); err != nil {
			return v, err
		}
	}
	back := reflect.New(t)
	data, err := json.Marshal(v.Addr().Interface(), optionsFor(t))
	if err == nil {
		err = json.Unmarshal(data, back.Interface(), optionsFor(t))
	}
	if err != nil {
		return v, fmt.Errorf("%s does not survive encoding: %w; use another type, or give it the methods MarshalText and UnmarshalText", path, err)
	}
	return v, lost(v, back.Elem(), path)
}

func fill(v reflect.Value, path string, outer []reflect.Type) error {
	t := v.Type()
	switch kind := t.Kind(); {
	case kind == reflect.Bool:
		v.SetBool(true)
	case kind == reflect.String:
		v.SetString("1")
	case v.CanInt(), v.CanUint(), v.CanFloat():
		v.Set(reflect.ValueOf(1).Convert(t))
	case kind == reflect.Struct:
		return fillStruct(v, path, outer)
	case kind == reflect.Interface:
		return fmt.Errorf("%s is an interface, so the type of its value would be lost: use a concrete type, or json.RawMessage", path)
	case kind == reflect.Pointer && t.Elem().Kind() != reflect.Pointer, kind == reflect.Slice, kind == reflect.Array, kind == reflect.Map:
		return fillContainer(v, path, outer)
	default:
		return fmt.Errorf("%s has the type %s, which cannot be stored: use another type, or the tag `json:\"-\"` if it need not be", path, t)
	}
	return nil
}

func fillStruct(v reflect.Value, path string, outer []reflect.Type) error {
	for f, field := range v.Fields() {
		var err error
		switch at := path + "." + f.Name; {
		case f.Tag.Get("json") == "-", f.Name == "_":
		case f.IsExported():
			var value reflect.Value
			value, err = sample(f.Type, at, outer)
			field.Set(value)
		case f.Anonymous && f.Type.Kind() == reflect.Struct && !encodesItself(f.Type):
			err = fillStruct(field, at, outer)
		default:
			err = fmt.Errorf("%s is not exported, so it would be lost: begin its name with a capital letter, give it the tag `json:\"-\"` if it need not be stored, or use another type", at)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func fillContainer(v reflect.Value, path string, outer []reflect.Type) error {
	t := v.Type()
	if t.Kind() != reflect.Pointer {
		path += "[]"
	}
	item, err := sample(t.Elem(), path, outer)
	switch {
	case err != nil:
	case t.Kind() == reflect.Pointer:
		v.Set(item.Addr().Convert(t))
	case t.Kind() == reflect.Slice:
		v.Set(reflect.Append(v, item))
	case t.Kind() == reflect.Map:
		var key reflect.Value
		if key, err = sample(t.Key(), path+" (key)", outer); err == nil {
			v.Set(reflect.MakeMap(t))
			v.SetMapIndex(key, item)
		}
	case t.Len() > 0:
		v.Index(0).Set(item)
	}
	return err
}

// lost returns an error if a field of a struct was set before its encoding, and is zero afterwards.
func lost(before, after reflect.Value, path string) error {
	if before.Kind() == reflect.Pointer && !before.IsNil() && !after.IsNil() {
		return lost(before.Elem(), after.Elem(), path)
	}
	if before.Kind() != reflect.Struct || encodesItself(before.Type()) {
		return nil
	}
	for f, field := range before.Fields() {
		at, back := path+"."+f.Name, after.FieldByIndex(f.Index)
		if err := lost(field, back, at); err != nil {
			return err
		}
		if back.IsZero() && !field.IsZero() && !reflect.Indirect(field).IsZero() {
			return fmt.Errorf("%s would be lost, because an embedded field takes its name or encodes the whole struct: give the embedded field a name", at)
		}
	}
	return nil
}
