package statediff

import (
	"maps"
	"reflect"
	"slices"
	"strings"
)

// Layout says which fields a state has, and which of them hold data. A snapshot contains it, so
// that another version of the program can tell whether it has restored everything.
type Layout struct {
	Shape uint64
	// Fields are by their paths, such as ".Accounts[].Balance". Paths have no names of types,
	// because encodings ignore those.
	Fields map[string]Field
}

// Field describes a field in all values that have it.
type Field struct {
	Kind   reflect.Kind
	Filled bool
}

// LayoutOf returns the layout of a state. Nothing may change the state meanwhile.
func LayoutOf(state any) Layout {
	c := comparison{seen: map[visit]bool{}, fields: map[reflect.Type][]structField{}}
	l := Layout{Shape(reflect.TypeOf(state)), map[string]Field{}}
	if state != nil {
		c.placeOf(reflect.TypeOf(state), "", nil, l.Fields).fill(reflect.ValueOf(state))
	}
	return l
}

// Dropped returns a field whose data a state has lost, or "". The state was restored from a snapshot
// with this layout. A field may be removed, and its data may move to a new one. But if a new field of
// its kind stays empty beside it, the field was probably renamed.
func (l Layout) Dropped(restored any) (path string) {
	if l.Fields == nil || l.Shape == Shape(reflect.TypeOf(restored)) {
		return ""
	}
	// Fields are similar if they have the same parent and the same kind.
	type similar struct {
		parent string
		kind   reflect.Kind
	}
	similarTo := func(path string, f Field) similar { return similar{path[:strings.LastIndex(path, ".")], f.Kind} }
	now, addedEmpty, addedFilled := LayoutOf(restored).Fields, map[similar]int{}, map[similar]int{}
	for path, f := range now {
		if _, known := l.Fields[path]; !known && f.Filled {
			addedFilled[similarTo(path, f)]++
		} else if !known {
			addedEmpty[similarTo(path, f)]++
		}
	}
	for _, path := range slices.Sorted(maps.Keys(l.Fields)) {
		before := l.Fields[path]
		after, stays := now[path]
		switch s := similarTo(path, before); {
		case !before.Filled, after.Filled:
		case stays, addedFilled[s] == 0 && addedEmpty[s] > 0:
			return nameOf(reflect.TypeOf(restored)) + path
		case addedFilled[s] > 0:
			addedFilled[s]--
		}
	}
	return ""
}

// place is a type at a path. A recursive type has only its first place.
type place struct {
	c      *comparison
	result map[string]Field
	path   string
	// parts are the fields of a struct, at these indexes, or else the items of a container.
	parts   []*place
	indexes []int
	// filled is set when this place has data, and complete when all below it have.
	filled, complete bool
}

func (c *comparison) placeOf(t reflect.Type, path string, outer []reflect.Type, result map[string]Field) *place {
	p := &place{c: c, result: result, path: path}
	if slices.Contains(outer, t) {
		return p
	}
	switch outer = append(outer, t); t.Kind() {
	case reflect.Pointer:
		p.parts = []*place{c.placeOf(t.Elem(), path, outer, result)}
	case reflect.Map, reflect.Slice, reflect.Array:
		p.parts = []*place{c.placeOf(t.Elem(), path+"[]", outer, result)}
	case reflect.Struct:
		if within(t.PkgPath(), "time", "math", "net", "sync", "container", "bytes", "strings", "regexp") {
			break // their fields change with the version of Go
		}
		for _, compared := range c.fieldsOf(t) {
			f := t.Field(compared.index)
			result[path+"."+f.Name] = Field{Kind: f.Type.Kind()}
			p.parts, p.indexes = append(p.parts, c.placeOf(f.Type, path+"."+f.Name, outer, result)), append(p.indexes, compared.index)
		}
	}
	return p
}

// fill records which places have data in a value. It skips those that are known to have some.
func (p *place) fill(v reflect.Value) {
	switch kind := v.Kind(); {
	case p.complete:
		return
	case len(p.parts) == 0:
		p.filled = p.c.holdsData(v)
	case kind == reflect.Struct:
		v = addressable(v)
		for i, part := range p.parts {
			part.fill(readable(v.Field(p.indexes[i])))
			p.filled = p.filled || part.filled
		}
	case kind == reflect.Pointer:
		if !v.IsNil() {
			p.parts[0].fill(v.Elem())
		}
		p.filled = p.parts[0].filled
	default:
		for _, item := range v.Seq2() {
			if p.parts[0].fill(item); p.parts[0].complete {
				break
			}
		}
		p.filled = p.filled || p.parts[0].filled || kind != reflect.Array && v.Len() > 0
	}
	p.complete = p.filled && !slices.ContainsFunc(p.parts, func(part *place) bool { return !part.complete })
	if f, isField := p.result[p.path]; isField && p.filled && !f.Filled {
		p.result[p.path] = Field{f.Kind, true}
	}
}

func (c *comparison) holdsData(v reflect.Value) bool {
	if v.IsZero() {
		return false
	}
	c.later = c.later[:0]
	return c.run(pair{v, reflect.Zero(v.Type()), "data"}) != ""
}
