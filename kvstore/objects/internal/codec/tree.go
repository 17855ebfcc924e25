package codec

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/go-json-experiment/json/jsontext"
)

// node is a JSON value. Only objects have fields, and only arrays have items.
type node struct {
	text   jsontext.Value
	fields map[string]*node
	names  []string // of the fields, in their order
	items  []*node
	// path is the place in the document. It has the length of each array on the way, because an index
	// says nothing about an item once items were added or removed.
	path string
	// inArray is set below an array.
	inArray bool

	// unknown are the stored fields that decoding has dropped. matched is set when the node has its
	// counterpart on the other side of an edit.
	unknown map[string]jsontext.Value
	matched bool
}

// parse returns the tree of valid JSON, and its objects, the outer ones first.
func parse(text []byte) (root *node, objects []*node) {
	root = &node{text: text}
	root.parse(&objects)
	root.place("", false)
	return root, objects
}

func (n *node) parse(objects *[]*node) {
	switch n.text.Kind() {
	case '{':
		*objects, n.fields = append(*objects, n), map[string]*node{}
		d := jsontext.NewDecoder(bytes.NewBuffer(n.text))
		for _, err := d.ReadToken(); err == nil && d.PeekKind() == '"'; {
			token, _ := d.ReadToken()
			name := token.String()
			field := new(node)
			field.text, err = d.ReadValue()
			field.text = field.text.Clone()
			n.names, n.fields[name] = append(n.names, name), field
			field.parse(objects)
		}
	case '[':
		items, _ := Decode[[]jsontext.Value](n.text)
		for i, text := range items {
			n.items = append(n.items, &node{text: text})
			n.items[i].parse(objects)
		}
	}
}

// place sets the paths of a node and of its parts.
func (n *node) place(path string, inArray bool) {
	n.path, n.inArray = path, inArray
	for name, field := range n.fields {
		field.place(fmt.Sprintf("%s%q", path, name), inArray)
	}
	for i, item := range n.items {
		item.place(fmt.Sprintf("%s[%d of %d]", path, i, len(n.items)), true)
	}
}

// field returns the field into which a name is decoded, or nil.
func (n *node) field(name string) *node {
	if f := n.fields[name]; f != nil {
		return f
	}
	for _, own := range n.names {
		if similar(own, name) {
			return n.fields[own]
		}
	}
	return nil
}

// together calls f for the objects that have the same place below a and b.
func together(a, b *node, f func(a, b *node)) {
	if a.fields != nil && b.fields != nil {
		f(a, b)
	}
	for name, field := range a.fields {
		if other := b.field(name); other != nil {
			together(field, other, f)
		}
	}
	for i := range min(len(a.items), len(b.items)) {
		together(a.items[i], b.items[i], f)
	}
}

// objectsOf returns the objects in known, each with the fields that it has only in stored.
func objectsOf(stored, known []byte) []*node {
	from, _ := parse(stored)
	to, objects := parse(known)
	together(from, to, func(stored, known *node) {
		known.unknown = map[string]jsontext.Value{}
		for name, field := range stored.fields {
			if known.field(name) == nil {
				known.unknown[name] = field.text
			}
		}
	})
	return objects
}

// valuable returns an unknown field that a newer version could tell from an absent one.
func (n *node) valuable() (name string, ok bool) {
	for name, text := range n.unknown {
		if value, _ := parse(text); !value.empty() {
			return name, true
		}
	}
	return "", false
}

func (n *node) empty() bool {
	for _, field := range n.fields {
		if !field.empty() {
			return false
		}
	}
	return n.fields != nil || slices.Contains([]string{`null`, `false`, `0`, `""`, `[]`, `"0001-01-01T00:00:00Z"`}, string(n.text))
}

// value returns the tree with its unknown fields, in a form that can be encoded.
func (n *node) value() any {
	if n.items != nil {
		items := make([]any, len(n.items))
		for i, item := range n.items {
			items[i] = item.value()
		}
		return items
	}
	if n.fields == nil {
		return n.text
	}
	fields := map[string]any{}
	for name, text := range n.unknown {
		fields[name] = text
	}
	for name, field := range n.fields {
		fields[name] = field.value()
	}
	return fields
}
