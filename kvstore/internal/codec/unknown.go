package codec

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// ErrUnknownField is returned if a field that the type does not have would be lost.
var ErrUnknownField = errors.New("this version of the program does not know a field")

// node is a JSON value. Only objects have fields, and only arrays have items.
type node struct {
	text   jsontext.Value
	fields map[string]*node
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

// parse returns the tree of valid JSON, and appends its objects to all, the outer ones first.
func parse(text jsontext.Value, path string, inArray bool, all *[]*node) *node {
	n := &node{text: text, path: path, inArray: inArray}
	switch text.Kind() {
	case '{':
		*all, n.fields = append(*all, n), map[string]*node{}
		fields, _ := Decode[map[string]jsontext.Value](text)
		for _, name := range slices.Sorted(maps.Keys(fields)) {
			n.fields[name] = parse(fields[name], fmt.Sprintf("%s%q", path, name), inArray, all)
		}
	case '[':
		items, _ := Decode[[]jsontext.Value](text)
		for i, item := range items {
			n.items = append(n.items, parse(item, fmt.Sprintf("%s[%d of %d]", path, i, len(items)), true, all))
		}
	}
	return n
}

// objectsOf returns the objects in known, each with the fields that it has only in stored.
func objectsOf(stored, known []byte) (all []*node) {
	together(parse(stored, "", false, new([]*node)), parse(known, "", false, &all), func(stored, known *node) {
		known.unknown = map[string]jsontext.Value{}
		for name, field := range stored.fields {
			if known.fields[name] == nil {
				known.unknown[name] = field.text
			}
		}
	})
	return all
}

// together calls f for the objects that have the same place below a and b.
func together(a, b *node, f func(a, b *node)) {
	if a.fields != nil && b.fields != nil {
		f(a, b)
	}
	for name, field := range a.fields {
		if other := b.fields[name]; other != nil {
			together(field, other, f)
		}
	}
	for i := range min(len(a.items), len(b.items)) {
		together(a.items[i], b.items[i], f)
	}
}

// valuable returns an unknown field that a newer version could tell from an absent one.
func (n *node) valuable() (name string, ok bool) {
	for name, text := range n.unknown {
		if !empty(parse(text, "", false, new([]*node))) {
			return name, true
		}
	}
	return "", false
}

func empty(n *node) bool {
	for _, field := range n.fields {
		if !empty(field) {
			return false
		}
	}
	return n.fields != nil || slices.Contains([]string{`null`, `false`, `0`, `""`, `[]`, `"0001-01-01T00:00:00Z"`}, string(n.text))
}

// keepUnknown returns edited with the fields that only stored has. known is stored without them.
//
// A field follows an object that was moved unchanged, as in a queue. It stays in an object that was
// changed in its place, and it ends with an object that was removed. If an edit can be read in two of
// these ways, keepUnknown returns an error and does not guess.
func keepUnknown(stored, known, edited []byte) ([]byte, error) {
	before := objectsOf(stored, known)
	if !slices.ContainsFunc(before, func(n *node) bool { return len(n.unknown) > 0 }) {
		return edited, nil
	}
	var after []*node
	root := parse(edited, "", false, &after)
	byPath := map[string]*node{}
	for _, n := range after {
		byPath[n.path] = n
	}
	for _, old := range before {
		if n := byPath[old.path]; n != nil && !old.matched && bytes.Equal(n.text, old.text) {
			together(old, n, match)
		}
	}
	if err := matchMoved(unmatched(before), unmatched(after), byPath); err != nil {
		return nil, err
	}
	for _, old := range unmatched(before) {
		if n := byPath[old.path]; n != nil && !n.matched {
			match(old, n)
		}
	}
	added := map[string]bool{} // the fields of objects that seem to be new
	for _, n := range unmatched(after) {
		for name := range n.fields {
			added[name] = true
		}
	}
	for _, old := range unmatched(before) {
		resembled := slices.ContainsFunc(slices.Collect(maps.Keys(old.fields)), func(name string) bool { return added[name] })
		if name, ok := old.valuable(); ok && resembled {
			return nil, errUncertain(name)
		}
	}
	return json.Marshal(root.value(), options)
}

func match(old, n *node) {
	if !old.matched && !n.matched {
		old.matched, n.matched, n.unknown = true, true, old.unknown
	}
}

func unmatched(all []*node) []*node {
	return slices.DeleteFunc(slices.Clone(all), func(n *node) bool { return n.matched })
}

// matchMoved matches the objects that are equal in another place, in their order.
func matchMoved(before, after []*node, byPath map[string]*node) error {
	targets, moved := map[string][]*node{}, map[string]*node{}
	for _, n := range after {
		if len(n.fields) > 0 {
			targets[string(n.text)] = append(targets[string(n.text)], n)
		}
	}
	for _, old := range before {
		text := string(old.text)
		for len(targets[text]) > 0 && targets[text][0].matched {
			targets[text] = targets[text][1:]
		}
		switch twin := moved[text]; {
		case old.matched:
		case len(targets[text]) > 0 && !old.inArray && byPath[old.path] != nil:
			// It was moved and replaced, or two objects were changed in their places.
			if err := differ(old, nil); err != nil {
				return err
			}
		case len(targets[text]) > 0:
			together(old, targets[text][0], match)
			moved[text] = old
		case twin != nil:
			// One of two objects that look equal was removed.
			if err := differ(old, twin); err != nil {
				return err
			}
		}
	}
	return nil
}

// differ returns an error if the unknown fields below a are not those below b, or not none if b is nil.
func differ(a, b *node) (err error) {
	other := b
	if b == nil {
		other = a
	}
	together(a, other, func(x, y *node) {
		if b != nil && maps.EqualFunc(x.unknown, y.unknown, func(p, q jsontext.Value) bool { return bytes.Equal(p, q) }) {
			return
		}
		for _, n := range []*node{x, y} {
			if name, ok := n.valuable(); ok {
				err = errUncertain(name)
			}
		}
	})
	return err
}

func errUncertain(name string) error {
	return fmt.Errorf("%w: %q, and the method has rearranged the structs that have it", ErrUnknownField, name)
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
