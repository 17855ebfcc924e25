package sandbox

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/script/number"
)

// The library cjson passes bytes that are not UTF-8 through, which the decoders of Go would replace.

const maxJSONDepth = 1000

var jsonEscapes = func() (escapes [256]string) {
	escapes = [256]string{'"': `\"`, '\\': `\\`, '/': `\/`, '\b': `\b`, '\f': `\f`, '\n': `\n`, '\r': `\r`, '\t': `\t`}
	for c := range escapes {
		if escapes[c] == "" && inClass(byte(c), 'c') {
			escapes[c] = fmt.Sprintf(`\u%04x`, c)
		}
	}
	return escapes
}()

func (m *Machine) encodeJSON(f *Frame) int {
	b := buffer{machine: m}
	b.addJSON(f, f.value(1), 1)
	return f.Push(b.value())
}

func (b *buffer) addJSON(f *Frame, v Value, depth int) {
	b.machine.Step(1)
	switch v := v.(type) {
	case nil, null:
		b.add("null")
	case Bool:
		b.add(Describe(v))
	case String:
		b.quote(string(v), &jsonEscapes)
	case Number:
		if !number.IsFinite(float64(v)) {
			f.Raise("Cannot serialise number: must not be NaN or Inf")
		}
		b.add(number.Text(float64(v)))
	case *Table:
		if depth > maxJSONDepth {
			f.Raise("Cannot serialise, excessive nesting (%d)", depth)
		}
		b.addJSONTable(f, v, depth+1)
	default:
		f.Raise("Cannot serialise %s: type not supported", typeOf(v))
	}
}

func (b *buffer) addJSONTable(f *Frame, t *Table, depth int) {
	fields, length := b.machine.shape(t)
	if length > max(10, 2*fields) {
		f.Raise("Cannot serialise table: excessively sparse array")
	}
	if length > 0 {
		for i, separator := 1, "["; i <= length; i, separator = i+1, "," {
			b.add(separator)
			b.addJSON(f, t.Item(i), depth)
		}
		b.addByte(']')
		return
	}
	b.addByte('{')
	separator := ""
	b.machine.Each(t, func(key, value Value) {
		name, ok := ToText(key)
		if !ok {
			f.Raise("Cannot serialise %s: table key must be a number or string", typeOf(key))
		}
		b.add(separator)
		b.quote(name, &jsonEscapes)
		b.addByte(':')
		b.addJSON(f, value, depth)
		separator = ","
	})
	b.addByte('}')
}

func (m *Machine) decodeJSON(f *Frame) int {
	d := jsonDecoder{machine: m, frame: f, text: f.Text(1)}
	v := d.value(1)
	if d.skipSpace(); d.at < len(d.text) {
		d.fail("the end")
	}
	return f.Push(v)
}

type jsonDecoder struct {
	machine *Machine
	frame   *Frame
	text    string
	at      int
}

func (d *jsonDecoder) fail(expected string) {
	found := "invalid token"
	if d.at >= len(d.text) {
		found = "T_END"
	}
	d.frame.Raise("Expected %s but found %s at character %d", expected, found, min(d.at, len(d.text))+1)
}

func (d *jsonDecoder) skipSpace() {
	d.at = len(d.text) - len(strings.TrimLeft(d.text[d.at:], " \t\r\n"))
}

// take passes a token if it is next.
func (d *jsonDecoder) take(token string) bool {
	if d.skipSpace(); !strings.HasPrefix(d.text[d.at:], token) {
		return false
	}
	d.at += len(token)
	return true
}

func (d *jsonDecoder) need(token, name string) {
	if !d.take(token) {
		d.fail(name)
	}
}

func (d *jsonDecoder) value(depth int) Value {
	switch d.machine.Step(2); {
	case d.take(`"`):
		return d.quoted()
	case d.take("["):
		return d.table(depth, "]", "comma or array end", func(n int) Value { return Number(n) })
	case d.take("{"):
		return d.table(depth, "}", "comma or object end", func(int) Value {
			d.need(`"`, "object key string")
			name := d.quoted()
			d.need(":", "colon")
			return name
		})
	case d.take("true"):
		return Bool(true)
	case d.take("false"):
		return Bool(false)
	case d.take("null"):
		return null{}
	}
	word := d.text[d.at:]
	if end := strings.IndexAny(word, ",]} \t\r\n"); end >= 0 {
		word = word[:end]
	}
	n, ok := number.Parse(word)
	if !ok {
		d.fail("value")
	}
	d.at += len(word)
	return Number(n)
}

// table reads the rest of an array or an object. key reads or returns the key of the nth value.
func (d *jsonDecoder) table(depth int, end, expected string, key func(n int) Value) Value {
	if depth > maxJSONDepth {
		d.frame.Raise("Found too many nested data structures (%d) at character %d", depth, d.at)
	}
	t := d.machine.Table(0, 0)
	for n := 1; !d.take(end); n++ {
		if n > 1 {
			d.need(",", expected)
		}
		d.machine.Set(t, key(n), d.value(depth+1))
	}
	return t
}

// jsonEscape matches one escape, or the two of a surrogate pair.
var jsonEscape = regexp.MustCompile(`^\\(?:["\\/bfnrt]|u[dD][89abAB][[:xdigit:]]{2}\\u[[:xdigit:]]{4}|u[[:xdigit:]]{4})`)

// quoted reads the rest of a string.
func (d *jsonDecoder) quoted() Value {
	for b := (buffer{machine: d.machine}); ; {
		n := strings.IndexAny(d.text[d.at:], `"\`)
		if n < 0 {
			d.at = len(d.text)
			d.fail("value")
		}
		b.add(d.text[d.at : d.at+n])
		if d.at += n; d.take(`"`) {
			return b.value()
		}
		d.machine.Step(8)
		escape, text := jsonEscape.FindString(d.text[d.at:min(len(d.text), d.at+len(`\u0000\u0000`))]), ""
		if escape == "" || json.Unmarshal([]byte(`"`+escape+`"`), &text) != nil {
			d.fail("value")
		}
		b.add(text)
		d.at += len(escape)
	}
}
