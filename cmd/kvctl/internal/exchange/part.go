package exchange

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
)

// This file reads the rows of collections. A line of JSON has some elements, and a row of CSV has one.
//
// In an export, such rows never have a value, so a release that knows only strings refuses the file.
// dump.go brings the rows that do have one into this form.

// partFieldsOfCSV are the columns of collections in an export. content takes the place of value.
var partFieldsOfCSV = map[string]field{
	"type": typeName, "offset": offset, "length": length, "state": state,
	"field": fieldName, "content": valueText, "score": score, "id": streamID,
}

// useCollectionColumns gives a header without a value the columns of collections, if it has these.
func (h *header) useCollectionColumns(o Options) {
	fields := slices.Clone(h.fields)
	for i, name := range h.names {
		f := partFieldsOfCSV[plainName(name)]
		if o.choosesTypeColumn() && (f == typeName || h.extras[i] == typeName) {
			f = h.extras[i]
		}
		fields[i] = cmp.Or(fields[i], f)
	}
	if h.complete() || !slices.Contains(fields, typeName) || !(header{fields: fields}).complete() {
		return
	}
	h.fields = fields
	for i, f := range h.extras {
		if f != listIndex && f != dataEncoding && !slices.Contains(keyProperties, f) {
			h.extras[i] = ignored
		}
	}
}

func (r *row) hasElements() bool { return r[elementsText] != nil || r[elementsBase64] != nil }

// part returns the elements of a row, or nil if it is that of a string. content is its value.
func (r *row) part(content []byte) (*bulk.Part, error) {
	kind, err := parseType(r.word(typeName))
	switch {
	case err != nil:
		return nil, err
	case !kind.IsCollection() && r.hasElements():
		return nil, errors.New("the elements need a type: use hash, list, set, zset or stream")
	}
	if err := r.checkUnused(kind); err != nil || !kind.IsCollection() {
		return nil, err
	}

	p := &bulk.Part{Type: kind, State: r.word(state)}
	var errOffset, errLength, errElements error
	p.Offset, errOffset = r.count("offset", offset)
	p.Length, errLength = r.count("length", length)
	if r.hasElements() {
		p.Elements, errElements = r.elements(kind)
		if kind == valuetype.Stream {
			slices.SortStableFunc(p.Elements, compareIDs) // many programs reorder the members of an object
		}
		p.Offset = max(p.Offset, 0) // a line without one begins its collection
	} else {
		p.Elements, errElements = r.element(kind, content)
	}
	if err := cmp.Or(errOffset, errLength, errElements); err != nil {
		return nil, err
	}
	if len(p.Elements) == 0 && kind != valuetype.Stream {
		return nil, fmt.Errorf("a %s cannot be empty: add an element, or remove the row", kind)
	}
	return p, nil
}

// compareIDs orders the entries of a stream. An invalid ID is refused later.
func compareIDs(a, b collection.Element) int {
	first, _ := collection.ParseStreamID(string(a[0]))
	second, _ := collection.ParseStreamID(string(b[0]))
	return first.Compare(second)
}

// checkUnused refuses a cell that would be lost, because the type has no use for it.
func (r *row) checkUnused(kind valuetype.Type) error {
	for _, only := range []struct {
		name  string
		field field
		kind  valuetype.Type
	}{
		{"field", fieldName, valuetype.Hash},
		{"score", score, valuetype.SortedSet},
		{"id", streamID, valuetype.Stream},
		{"state", state, valuetype.Stream},
	} {
		if kind != only.kind && r.word(only.field) != "" {
			return fmt.Errorf("%s is %s, but only a %s has one, and this is a %s: correct the type, or leave it empty", only.name, bulk.Quote(r.word(only.field)), only.kind, kind)
		}
	}
	return nil
}

// count returns a number of elements, or [bulk.Unknown].
func (r *row) count(name string, f field) (int, error) {
	if r.word(f) == "" {
		return bulk.Unknown, nil
	}
	n, err := strconv.ParseUint(strings.TrimSuffix(r.word(f), ".0"), 10, 62) // data frames write 7.0
	if err != nil {
		return 0, fmt.Errorf("%s is %s: use a whole number without separators, or omit it", name, bulk.Quote(r.word(f)))
	}
	return int(n), nil
}

// elements returns those of a line of JSON.
func (r *row) elements(kind valuetype.Type) ([]collection.Element, error) {
	switch {
	case r[elementsText] == nil:
		return bulk.DecodeElements(kind, r[elementsBase64], true)
	case r[elementsBase64] == nil:
		return bulk.DecodeElements(kind, r[elementsText], false)
	default:
		return nil, errors.New("elements and elements_base64 are both set: use only one of them")
	}
}

// element returns that of a row of CSV. The row of an empty stream has none.
func (r *row) element(kind valuetype.Type, content []byte) ([]collection.Element, error) {
	switch kind {
	case valuetype.Hash:
		if r[fieldName] == nil {
			return nil, errors.New("the field is missing: a hash needs the column field")
		}
		name, err := r.unescape("field", r[fieldName])
		return []collection.Element{{name, content}}, err
	case valuetype.SortedSet:
		number, err := r.unescape("score", bytes.TrimSpace(r[score]))
		return []collection.Element{{content, number}}, err
	case valuetype.Stream:
		return r.streamEntry()
	default:
		return []collection.Element{{content}}, nil
	}
}

// streamEntry reads a content that is a JSON array. Its strings are escaped one by one.
func (r *row) streamEntry() ([]collection.Element, error) {
	if r.word(streamID) == "" && r.word(valueText) == "" {
		return nil, nil
	}
	words, err := bulk.DecodeWords(r[valueText])
	for i := 0; i < len(words) && err == nil; i++ {
		words[i], err = r.unescape("content", words[i])
	}
	entry := append(collection.Element{[]byte(r.word(streamID))}, words...)
	return []collection.Element{entry}, err
}
