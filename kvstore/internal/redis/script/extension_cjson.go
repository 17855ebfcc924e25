package script

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/script/sandbox"
)

// The library cjson passes bytes that are not UTF-8 through, which the decoders of Go would replace.

var jsonEscapes = func() (escapes [256]string) {
	escapes = [256]string{'"': `\"`, '\\': `\\`, '/': `\/`, '\b': `\b`, '\f': `\f`, '\n': `\n`, '\r': `\r`, '\t': `\t`}
	for c := range escapes {
		if escapes[c] == "" && (c < ' ' || c == 0x7f) {
			escapes[c] = fmt.Sprintf(`\u%04x`, c)
		}
	}
	return escapes
}()

func encodeJSON(f *sandbox.Frame) int {
	e := jsonEncoder{Buffer: f.Machine().Buffer(), machine: f.Machine(), frame: f}
	e.value(f.Any(1), 1)
	return f.Push(e.Value())
}

type jsonEncoder struct {
	sandbox.Buffer
	machine *sandbox.Machine
	frame   *sandbox.Frame
}

func (e *jsonEncoder) value(v sandbox.Value, depth int) {
	e.machine.Step(1)
	switch v := v.(type) {
	case nil, sandbox.Null:
		e.Add("null")
	case sandbox.Bool:
		e.Add(sandbox.Describe(v))
	case sandbox.String:
		e.Quote(string(v), &jsonEscapes)
	case sandbox.Number:
		if !sandbox.IsFinite(float64(v)) {
			e.frame.Raise("Cannot serialise number: must not be NaN or Inf")
		}
		e.Add(sandbox.NumberText(float64(v)))
	case *sandbox.Table:
		if depth > maxDepth {
			e.frame.Raise("Cannot serialise, excessive nesting (%d)", depth)
		}
		e.table(v, depth+1)
	default:
		e.frame.Raise("Cannot serialise %s: type not supported", sandbox.TypeOf(v))
	}
}

func (e *jsonEncoder) table(t *sandbox.Table, depth int) {
	fields, length := e.machine.Shape(t)
	if length > max(10, 2*fields) {
		e.frame.Raise("Cannot serialise table: excessively sparse array")
	}
	if length > 0 {
		e.AddByte('[')
		for i := 1; i <= length; i++ {
			if i > 1 {
				e.AddByte(',')
			}
			e.value(t.Item(i), depth)
		}
		e.AddByte(']')
		return
	}
	e.AddByte('{')
	separator := ""
	e.machine.Each(t, func(key, value sandbox.Value) {
		name, ok := sandbox.ToText(key)
		if !ok {
			e.frame.Raise("Cannot serialise %s: table key must be a number or string", sandbox.TypeOf(key))
		}
		e.Add(separator)
		e.Quote(name, &jsonEscapes)
		e.AddByte(':')
		e.value(value, depth)
		separator = ","
	})
	e.AddByte('}')
}

func decodeJSON(f *sandbox.Frame) int {
	d := jsonDecoder{machine: f.Machine(), frame: f, text: f.Text(1)}
	v := d.value(1)
	d.skipSpace()
	if d.at < len(d.text) {
		d.fail("the end")
	}
	return f.Push(v)
}

type jsonDecoder struct {
	machine *sandbox.Machine
	frame   *sandbox.Frame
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
	d.skipSpace()
	if !strings.HasPrefix(d.text[d.at:], token) {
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

func (d *jsonDecoder) value(depth int) sandbox.Value {
	d.machine.Step(2)
	switch {
	case d.take(`"`):
		return d.quoted()
	case d.take("["):
		return d.table(depth, "]", "comma or array end", func(n int) sandbox.Value { return sandbox.Number(n) })
	case d.take("{"):
		return d.table(depth, "}", "comma or object end", func(int) sandbox.Value {
			d.need(`"`, "object key string")
			name := d.quoted()
			d.need(":", "colon")
			return name
		})
	case d.take("true"):
		return sandbox.Bool(true)
	case d.take("false"):
		return sandbox.Bool(false)
	case d.take("null"):
		return sandbox.Null{}
	}
	word := d.text[d.at:]
	if end := strings.IndexAny(word, ",]} \t\r\n"); end >= 0 {
		word = word[:end]
	}
	n, ok := sandbox.ParseNumber(word)
	if !ok {
		d.fail("value")
	}
	d.at += len(word)
	return sandbox.Number(n)
}

// table reads the rest of an array or an object. key reads or returns the key of the nth value.
func (d *jsonDecoder) table(depth int, end, expected string, key func(n int) sandbox.Value) sandbox.Value {
	if depth > maxDepth {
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
func (d *jsonDecoder) quoted() sandbox.Value {
	b := d.machine.Buffer()
	for {
		n := strings.IndexAny(d.text[d.at:], `"\`)
		if n < 0 {
			d.at = len(d.text)
			d.fail("value")
		}
		b.Add(d.text[d.at : d.at+n])
		d.at += n
		if d.take(`"`) {
			return b.Value()
		}
		b.Add(d.escaped())
	}
}

// escaped reads an escape, and returns the text that it stands for.
func (d *jsonDecoder) escaped() string {
	const longest = len(`\u0000\u0000`)
	d.machine.Step(8)
	if rest := d.text[d.at+1:]; rest != "" && strings.IndexByte(`"\/`, rest[0]) >= 0 { // the most frequent ones
		d.at += 2
		return rest[:1]
	}
	end := min(len(d.text), d.at+longest)
	escape := jsonEscape.FindString(d.text[d.at:end])
	if escape == "" {
		d.fail("value")
	}
	var text string
	if err := json.Unmarshal([]byte(`"`+escape+`"`), &text); err != nil {
		d.fail("value")
	}
	d.at += len(escape)
	return text
}
