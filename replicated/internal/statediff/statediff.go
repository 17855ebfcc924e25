// Package statediff compares two states of an application, including their unexported fields.
//
// It ignores what no snapshot is expected to restore: functions, channels, locks, loggers,
// connections, metrics, and fields with the tag `replicated:"-"`. Nil and empty maps and
// slices are equal. Times are equal if they are the same instant.
package statediff

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"net"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
	"unsafe"
)

// Find returns the name of a field in which a and b differ, such as "ledger.balance", or "" if
// they are equal. The name contains no keys or values. Nothing may change a or b meanwhile.
func Find(a, b any) (field string) {
	c := comparison{seen: map[visit]bool{}, fields: map[reflect.Type][]structField{}}
	return c.run(pair{reflect.ValueOf(&a).Elem(), reflect.ValueOf(&b).Elem(), nameOf(reflect.TypeOf(a))})
}

// Restored returns an error that names the field and the fix if a restored state differs from
// the one that the snapshot was taken of.
func Restored(live, restored any) error {
	if field := Find(live, restored); field != "" {
		return fmt.Errorf("%s is different after Snapshot and Restore: save it (gob and JSON skip unexported fields, and gob skips zero values, even over a default), "+
			"or give it the tag `replicated:\"-\"` if it is no part of the state", field)
	}
	return nil
}

// pair is two values of the same type, and the innermost field that contains them.
type pair struct {
	a, b  reflect.Value
	field string
}

// visit identifies two references whose targets were compared, or will be.
type visit struct {
	a, b unsafe.Pointer
	size int
	t    reflect.Type
}

type structField struct {
	index int
	name  string
}

type comparison struct {
	// later has the targets of pointers, so that a long list needs no deep recursion.
	later  []pair
	seen   map[visit]bool
	fields map[reflect.Type][]structField
}

func (c *comparison) run(first pair) string {
	for c.later = append(c.later, first); len(c.later) > 0; {
		p := c.later[len(c.later)-1]
		c.later = c.later[:len(c.later)-1]
		if field := c.compare(p); field != "" {
			return field
		}
	}
	return ""
}

// unless returns the field if the values are not equal.
func (p pair) unless(equal bool) string {
	if equal {
		return ""
	}
	return p.field
}

func (c *comparison) compare(p pair) string {
	switch a, b := p.a, p.b; a.Kind() {
	case reflect.Func, reflect.Chan, reflect.UnsafePointer:
		return ""
	case reflect.Float32, reflect.Float64:
		return p.unless(a.Float() == b.Float() || math.IsNaN(a.Float()) && math.IsNaN(b.Float()))
	case reflect.Pointer, reflect.Interface:
		return c.references(p)
	case reflect.Slice, reflect.Array:
		return c.lists(p)
	case reflect.Map:
		return c.maps(p)
	case reflect.Struct:
		return c.structs(p)
	default:
		return p.unless(a.Equal(b))
	}
}

// repeats reports whether two pointers, maps or slices need no comparison, because they are
// the same or have been seen together. That ends cycles.
func (c *comparison) repeats(p pair, size int) bool {
	v := visit{p.a.UnsafePointer(), p.b.UnsafePointer(), size, p.a.Type()}
	seen := c.seen[v]
	c.seen[v] = true
	return seen || v.a == v.b
}

func (c *comparison) references(p pair) string {
	a, b := p.a.Elem(), p.b.Elem()
	switch {
	case a.IsValid() && ignored(a.Type()), b.IsValid() && ignored(b.Type()):
	case !a.IsValid() || !b.IsValid():
		return p.unless(a.IsValid() == b.IsValid())
	case a.Type() != b.Type():
		return p.field
	case p.a.Kind() == reflect.Interface || !c.repeats(p, 0):
		c.later = append(c.later, pair{a, b, p.field})
	}
	return ""
}

func (c *comparison) lists(p pair) string {
	switch p.a.Type() { // these have two forms for some values
	case reflect.TypeFor[net.IP]():
		return p.unless(net.IP(p.a.Bytes()).Equal(p.b.Bytes()))
	case reflect.TypeFor[json.RawMessage]():
		return p.unless(bytes.Equal(normalJSON(p.a.Bytes()), normalJSON(p.b.Bytes())))
	}
	if p.a.Len() != p.b.Len() {
		return p.field
	}
	if p.a.Kind() == reflect.Slice {
		switch p.a.Type().Elem().Kind() {
		case reflect.Uint8:
			return p.unless(bytes.Equal(p.a.Bytes(), p.b.Bytes()))
		case reflect.Struct, reflect.Slice, reflect.Interface, reflect.Array:
			if c.repeats(p, p.a.Len()) {
				return ""
			}
		}
	}
	for i := range p.a.Len() {
		if field := c.compare(pair{p.a.Index(i), p.b.Index(i), p.field}); field != "" {
			return field
		}
	}
	return ""
}

// normalJSON returns JSON as package json writes it.
func normalJSON(raw json.RawMessage) []byte {
	if len(raw) == 0 {
		return []byte("null")
	}
	if normal, err := json.Marshal(raw); err == nil {
		return normal
	}
	return raw
}

func (c *comparison) maps(p pair) string {
	if p.a.Len() != p.b.Len() {
		return p.field
	}
	if p.a.Len() == 0 || c.repeats(p, 0) {
		return ""
	}
	var unmatched []reflect.Value
	for key, a := range p.a.Seq2() {
		if b := p.b.MapIndex(key); !b.IsValid() {
			unmatched = append(unmatched, key)
		} else if field := c.compare(pair{a, b, p.field}); field != "" {
			return field
		}
	}
	return p.unless(len(unmatched) == 0 || c.matchKeys(p, unmatched))
}

// maxSearches limits how many keys of a map are searched by their contents. Each search
// takes as long as the map is.
const maxSearches = 64

// matchKeys reports whether b has items that equal those of a at these keys. Keys that contain
// pointers, such as times, can have the same contents although a lookup does not find them.
func (c *comparison) matchKeys(p pair, keys []reflect.Value) bool {
	if k := p.a.Type().Key(); k.Kind() == reflect.String || keys[0].CanInt() || keys[0].CanUint() {
		return false
	}
	equal := func(a, b reflect.Value) bool {
		apart := comparison{seen: map[visit]bool{{p.a.UnsafePointer(), p.b.UnsafePointer(), 0, p.a.Type()}: true}, fields: c.fields}
		return a.IsValid() && apart.run(pair{a, b, p.field}) == ""
	}
	others := p.b.MapKeys()
	for _, key := range keys[:min(len(keys), maxSearches)] {
		if !slices.ContainsFunc(others, func(other reflect.Value) bool {
			return equal(key, other) && equal(p.a.MapIndex(key), p.b.MapIndex(other))
		}) {
			return false
		}
	}
	return true
}

func (c *comparison) structs(p pair) string {
	a, b := addressable(p.a), addressable(p.b)
	if x, y, ok := contents(a, b); ok {
		return c.compare(pair{reflect.ValueOf(x), reflect.ValueOf(y), p.field})
	}
	for _, f := range c.fieldsOf(a.Type()) {
		if field := c.compare(pair{readable(a.Field(f.index)), readable(b.Field(f.index)), cmp.Or(f.name, p.field)}); field != "" {
			return field
		}
	}
	return ""
}

// contents returns what two structs of the standard library hold, if their fields can differ
// although that is the same.
func contents(a, b reflect.Value) (x, y any, ok bool) {
	of := func(v reflect.Value) any {
		switch s := v.Addr().Interface().(type) {
		case *sync.Map:
			items := map[any]any{}
			s.Range(func(key, value any) bool { items[key] = value; return true })
			return items
		case *bytes.Buffer:
			return s.Bytes()
		case *regexp.Regexp:
			return s.String()
		case *time.Location:
			return s.String()
		case *big.Rat:
			return s.String()
		case *big.Float:
			return s.Text('g', -1)
		}
		if t := reflect.TypeFor[time.Time](); v.Type().Size() == t.Size() && v.CanConvert(t) {
			at, _ := reflect.TypeAssert[time.Time](v.Convert(t))
			return [2]int64{at.Unix(), int64(at.Nanosecond())}
		}
		if v.Type().PkgPath() == "sync/atomic" {
			return []any{v.Addr().MethodByName("Load").Call(nil)[0].Interface()}
		}
		return nil
	}
	if x = of(a); x == nil {
		return nil, nil, false
	}
	return x, of(b), true
}

// fieldsOf returns the fields of a struct that are compared. Those of the standard library have
// no name, because the application can only change the field that contains them.
func (c *comparison) fieldsOf(t reflect.Type) []structField {
	fields, known := c.fields[t]
	if known || ignored(t) {
		return fields
	}
	for i := range t.NumField() {
		f := t.Field(i)
		if f.Name == "_" || f.Tag.Get("replicated") == "-" || ignored(f.Type) {
			continue
		}
		name := nameOf(t) + "." + f.Name
		if within(t.PkgPath(), "container", "math", "net", "strings") {
			name = ""
		}
		fields = append(fields, structField{i, name})
	}
	c.fields[t] = fields
	return fields
}

// ignored reports whether a type belongs to the process, and not to the state.
func ignored(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if k := t.Kind(); k != reflect.Struct && k != reflect.Interface {
		return k == reflect.Func || k == reflect.Chan
	}
	switch path := t.PkgPath(); path {
	case "sync":
		return t.Name() != "Map"
	case "strings":
		return t.Name() == "Replacer"
	case "time":
		return t.Name() == "Timer" || t.Name() == "Ticker"
	case "net":
		return strings.HasSuffix(t.Name(), "Conn") || strings.HasSuffix(t.Name(), "Listener")
	case "net/http", "database/sql":
		return t.Name() == "Client" || t.Name() == "DB"
	default:
		return within(path, "context", "log", "os", "testing", "github.com/prometheus", "go.uber.org/zap", "github.com/rs/zerolog", "github.com/sirupsen/logrus")
	}
}

func within(path string, trees ...string) bool {
	return slices.ContainsFunc(trees, func(tree string) bool {
		rest, ok := strings.CutPrefix(path, tree)
		return ok && (rest == "" || rest[0] == '/')
	})
}

func nameOf(t reflect.Type) string {
	if t == nil {
		return "the state"
	}
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return cmp.Or(t.Name(), t.Kind().String())
}

func addressable(v reflect.Value) reflect.Value {
	if v.CanAddr() {
		return v
	}
	copied := reflect.New(v.Type()).Elem()
	copied.Set(v)
	return copied
}

// readable lifts the restrictions of package reflect on an unexported field.
func readable(field reflect.Value) reflect.Value {
	if field.CanInterface() {
		return field
	}
	return reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem()
}
