package statediff

import (
	"fmt"
	"io"
	"reflect"

	"github.com/cespare/xxhash/v2"
)

// Shape returns a digest of the names, tags and types of the fields that [Find] compares. Two
// versions of a program whose states have the same shape have room for the same data.
func Shape(t reflect.Type) uint64 {
	d := xxhash.New()
	c := comparison{fields: map[reflect.Type][]structField{}}
	c.describe(d, t, map[reflect.Type]bool{})
	return d.Sum64()
}

func (c *comparison) describe(w io.Writer, t reflect.Type, seen map[reflect.Type]bool) {
	if _, _ = fmt.Fprint(w, t, t.Kind(), ";"); seen[t] {
		return
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Map:
		c.describe(w, t.Key(), seen)
		c.describe(w, t.Elem(), seen)
	case reflect.Pointer, reflect.Slice, reflect.Array:
		c.describe(w, t.Elem(), seen)
	case reflect.Struct:
		for _, compared := range c.fieldsOf(t) {
			f := t.Field(compared.index)
			_, _ = fmt.Fprint(w, f.Name, " ", f.Tag, " ")
			c.describe(w, f.Type, seen)
		}
	}
}
