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
	"github.com/skshohagmiah/clusterkit/internal/base/valuetype"
	"github.com/skshohagmiah/clusterkit/internal/collection"
)

// This file reads the rows of collections. A line of JSON has some elements, and a row of CSV has one.
//
// Such rows never have a value. So a file of strings may use these names for other things, and a
// release that knows only strings refuses a file with collections.

// The fields of collections, by the format. In CSV, content takes the place of value.
var (
	partFieldsOfJSON = map[string]field{
		"type": typeName, "offset": offset, "length": length, "state": state,
		"elements": elementsText, "elementsbase64": elementsBase64,
	}
	partFieldsOfCSV = map[string]field{
		"type": typeName, "offset": offset, "length": length, "state": state,
		"field": fieldName, "content": valueText, "score": score, "id": streamID,
	}
)

// hintFor returns what to add to the note that a column or a field is not imported.
func hintFor(name string) string {
	if plainName(name) != "type" {
		return ""
	}
	return "; a row with a value is a string, and that of a collection has elements in JSON, or content in CSV"
}

// useCollectionColumns gives a header without a value the columns of collections, if it has these.
func (h *header) useCollectionColumns() {
	fields := slices.Clone(h.fields)
	for i, name := range h.names {
		fields[i] = cmp.Or(fields[i], partFieldsOfCSV[plainName(name)])
	}
	if !h.complete() && slices.Contains(fields, typeName) {
		h.fields = fields
	}
}

// namedValue is a member of a JSON object.
type namedValue struct {
	name  string
	value []byte
}

// takePartFields puts the members that are in [partFieldsOfJSON] into a row without a value.
func (r *reader) takePartFields(fields *row, members []namedValue) (err error) {
	isElements := func(m namedValue) bool { return strings.HasPrefix(plainName(m.name), "elements") && m.value != nil }
	isPart := fields[valueText] == nil && fields[valueBase64] == nil && slices.ContainsFunc(members, isElements)
	for _, m := range members {
		f := partFieldsOfJSON[plainName(m.name)]
		switch {
		case !isPart:
			r.note("the field %s is not imported%s", bulk.Quote(m.name), hintFor(m.name))
		case fields[f] != nil:
			return fmt.Errorf("the field %s appears twice: remove one", bulk.Quote(m.name))
		default:
			if fields[f], err = r.text.decode(m.value); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *row) hasElements() bool { return r[elementsText] != nil || r[elementsBase64] != nil }

// part returns the elements of a row, or nil if it is that of a string. content is its value.
func (r *row) part(content []byte) (*bulk.Part, error) {
	kind, known := valuetype.Parse(strings.ToLower(cmp.Or(r.word(typeName), "string")))
	switch {
	case !known:
		return nil, fmt.Errorf("type is %s: use string, hash, list, set, zset or stream; to import only strings, name their column with --value-column", bulk.Quote(r.word(typeName)))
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
		return 0, fmt.Errorf("%s is %s: use a whole number without separators, or leave it out", name, bulk.Quote(r.word(f)))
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
