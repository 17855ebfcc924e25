package exchange

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/internal/valuetype"
)

// This file reads the dumps of other programs, in which the row of a collection has a value. It
// rewrites such a row as kvctl export would have written it, and part.go does the rest.

// layout says how a file spreads its collections over rows. A file may do both.
type layout struct {
	// rowPerElement is set if a row has one element, like user:1,hash,name,Ann.
	rowPerElement bool
	// rowPerKey is set if the value of a row has all elements, like jobs,list,"[1,2]".
	rowPerKey bool
}

// toExportedForm rewrites the fields of a row whose type is that of Redis.
func (raw *rawRow) toExportedForm(l layout) error {
	r := &raw.fields
	kind, err := parseType(r.word(typeName))
	if err != nil {
		return err
	}
	for _, f := range []field{elementsText, elementsBase64} {
		if len(r[f]) == 0 { // an empty cell of CSV
			r[f] = nil
		}
	}
	if r.hasElements() {
		if r.hasValue() {
			return errors.New("the row has both a value and elements: remove one")
		}
		return nil
	}
	if err := r.moveMember(kind); err != nil || !kind.IsCollection() {
		return err
	}
	value, err := r.data("value", valueText, valueBase64)
	if err != nil {
		return err
	}
	whole, err := raw.isWhole(kind, jsonContainer(value), l)
	if err != nil || !whole {
		return err
	}
	r[elementsText] = value
	if kind != valuetype.List && kind != valuetype.Set && jsonContainer(value) == '[' {
		if bytes.Count(value, []byte(",")) > bulk.MaxRowWords {
			return bulk.ErrManyWords
		}
		r[elementsText] = pairsAsObject(value)
	}
	return nil
}

// hasValue reports whether the value has content.
func (r *row) hasValue() bool { return len(r[valueText]) > 0 || len(r[valueBase64]) > 0 }

// moveMember makes the member the value of the row, if it is in another column. The value of a
// sorted set may then be its score, as in ranking,zset,ann,1.5 below key,type,field,value.
func (r *row) moveMember(kind valuetype.Type) error {
	valueIsScore := kind == valuetype.SortedSet && r.word(score) == ""
	if len(r[member]) == 0 && len(r[fieldName]) > 0 && (kind == valuetype.Set || kind == valuetype.SortedSet) {
		if _, err := strconv.ParseFloat(r.word(fieldName), 64); err == nil && valueIsScore {
			return fmt.Errorf("field is %s, which may be the member or the score: put it into a column member or score", bulk.Quote(r.word(fieldName)))
		}
		r[member] = r[fieldName]
		r[fieldName] = nil
	}
	switch {
	case len(r[member]) == 0:
		return nil
	case valueIsScore:
		r[score] = r[valueText]
	case r.hasValue() && !bytes.Equal(r[member], r[valueText]):
		return fmt.Errorf("the row has both %s and a value, and a %s accepts only one: leave the other empty", bulk.Quote(string(r[member])), kind)
	}
	r[valueText] = r[member]
	return nil
}

// isWhole reports whether the value of the row has all elements of its collection, rather than one.
// container is the [jsonContainer] of the value.
func (raw *rawRow) isWhole(kind valuetype.Type, container byte, l layout) (bool, error) {
	r := &raw.fields
	needs := func(column string, present bool) (bool, error) {
		if !present && container == 0 {
			return false, fmt.Errorf("a %s needs the column %s with a row for each element, or a value like %s; --type-column %s imports each row as a string",
				kind, column, bulk.ElementExample(kind), NoTypeColumn)
		}
		return !present, nil
	}
	switch {
	case kind == valuetype.Hash:
		return needs("field", len(r[fieldName]) > 0)
	case kind == valuetype.SortedSet:
		return needs("score", r.word(score) != "")
	case kind == valuetype.Stream:
		return needs("id", r.word(streamID) != "")
	case len(r[member]) > 0:
		return false, nil
	case container == '[' && l.rowPerElement && !raw.nested:
		return false, fmt.Errorf("the value may be the whole %s or one element, because other rows have one element each: "+
			"give each element its own row, and call the column content instead of value", kind)
	case container != '[' && l.rowPerKey && !l.rowPerElement:
		return false, fmt.Errorf("other rows have a whole collection as their value: write that of a %s like %s", kind, bulk.ElementExample(kind))
	default:
		return container == '[', nil
	}
}

// jsonContainer returns [ if the text is a JSON array, { if it is an object, and otherwise 0.
func jsonContainer(text []byte) byte {
	text = bytes.TrimSpace(text)
	if len(text) == 0 || text[0] != '[' && text[0] != '{' || !jsontext.Value(text).IsValid(jsontext.AllowDuplicateNames(true)) {
		return 0
	}
	return text[0]
}
