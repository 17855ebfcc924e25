package codec

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// ErrUnknownField is returned if a field that the type does not have would be lost.
var ErrUnknownField = errors.New("this version of the program does not know a field")

// keepUnknown returns edited with the fields that only stored has. known is stored without them.
//
// A field follows an object that was moved unchanged, or that has an ID. It stays in an object that
// was changed in its place, and it ends with an object that was removed. If there is a sign that the
// edit was another one of these, keepUnknown returns an error.
func keepUnknown(stored, known, edited []byte) ([]byte, error) {
	before := objectsOf(stored, known)
	if !slices.ContainsFunc(before, func(n *node) bool { return len(n.unknown) > 0 }) {
		return edited, nil
	}
	root, after := parse(edited)
	placeByID(before, after)
	byPath := map[string]*node{}
	for _, n := range after {
		byPath[n.path] = n
	}
	for _, old := range unmatched(before) {
		if n := byPath[old.path]; n != nil && !old.matched && !n.matched && bytes.Equal(n.text, old.text) {
			together(old, n, match)
		}
	}
	if err := matchMoved(unmatched(before), unmatched(after), byPath); err != nil {
		return nil, err
	}
	if err := matchInPlace(unmatched(before), byPath); err != nil {
		return nil, err
	}
	if err := checkRemoved(unmatched(before), unmatched(after)); err != nil {
		return nil, err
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

// id returns the field ID with the names of all fields, which stand for the type. It is "" if the
// object has no ID, or is the root.
func (n *node) id() string {
	if f := n.field("id"); f != nil && f.fields == nil && !f.empty() && n.path != "" {
		return fmt.Sprintf("%q %s", n.names, f.text)
	}
	return ""
}

// placeByID gives an object the same place before the edit and after it, if its ID appears once in each.
func placeByID(before, after []*node) {
	old, edited := map[string][]*node{}, map[string][]*node{}
	for _, n := range before {
		old[n.id()] = append(old[n.id()], n)
	}
	for _, n := range after {
		edited[n.id()] = append(edited[n.id()], n)
	}
	for _, n := range before {
		if id := n.id(); id != "" && len(old[id]) == 1 && len(edited[id]) == 1 {
			n.place(id, false)
			edited[id][0].place(id, false)
			if !bytes.Equal(n.text, edited[id][0].text) { // else all its parts are matched later
				match(n, edited[id][0])
			}
		}
	}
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

// matchInPlace matches the changed objects that have the same place, unless one seems to be replaced.
func matchInPlace(before []*node, byPath map[string]*node) error {
	had := map[[2]string]bool{} // the names and values of the fields of changed and removed objects
	for _, old := range before {
		for name, field := range old.fields {
			had[[2]string{name, string(field.text)}] = !field.empty()
		}
	}
	for _, old := range before {
		n := byPath[old.path]
		if n == nil || n.matched {
			continue
		}
		replaced, label := false, old.label()
		for name, field := range old.fields {
			if now := n.fields[name]; now == nil || !bytes.Equal(now.text, field.text) {
				replaced = replaced || name == label && !field.empty() || now != nil && had[[2]string{name, string(now.text)}]
			}
		}
		if !replaced || old.path == "" {
			match(old, n)
		} else if err := differ(old, nil); err != nil {
			return err
		}
	}
	return nil
}

// label returns the field that is most likely to name an object: its ID, or else the first one with
// a text other than a time, or with a number and a name like UserID.
func (n *node) label() string {
	if i := slices.IndexFunc(n.names, func(name string) bool { return strings.EqualFold(name, "id") }); i >= 0 && n.id() != "" {
		return n.names[i]
	}
	for _, name := range n.names {
		switch text := n.fields[name].text; text.Kind() {
		case '"':
			if new(time.Time).UnmarshalJSON(text) != nil {
				return name
			}
		case '0':
			if strings.HasSuffix(name, "ID") || strings.HasSuffix(name, "_id") {
				return name
			}
		}
	}
	return ""
}

// checkRemoved returns an error if an object that seems to be removed may be one that seems to be new.
func checkRemoved(removed, added []*node) error {
	names := map[string]bool{}
	for _, n := range added {
		for _, name := range n.names {
			names[name] = true
		}
	}
	for _, old := range removed {
		if name, ok := old.valuable(); ok && slices.ContainsFunc(old.names, func(name string) bool { return names[name] }) {
			return errUncertain(name)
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
	return fmt.Errorf("%w: %q, and the method has replaced the struct that has it, or both moved and changed it", ErrUnknownField, name)
}
