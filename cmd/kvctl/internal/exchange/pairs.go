package exchange

import (
	"encoding/json"
	"slices"
)

// pairNames are what dumps call the two halves of an element.
var pairNames = [][2]string{
	{"field", "value"}, {"key", "value"}, {"name", "value"},
	{"member", "score"}, {"value", "score"}, {"element", "score"},
	{"id", "fields"}, {"id", "values"}, {"id", "message"}, {"id", "body"},
}

// pairsAsObject rewrites the elements of a hash, a sorted set or a stream from an array of pairs to an
// object. Both [["ann",1.5]] and [{"member":"ann","score":1.5}] become {"ann":1.5}. It returns any
// other array as it is.
func pairsAsObject(array []byte) []byte {
	var items []json.RawMessage
	if json.Unmarshal(array, &items) != nil {
		return array
	}
	object := []byte("{")
	for i, item := range items {
		pair := halvesOf(item)
		// A pair that begins with a number may have the score first.
		if len(pair) != 2 || pair[0][0] != '"' {
			return array
		}
		if i > 0 {
			object = append(object, ',')
		}
		object = append(object, slices.Concat(pair[0], []byte(":"), pair[1])...)
	}
	return append(object, '}')
}

// halvesOf returns the items of an array, or the two members of an object with [pairNames].
func halvesOf(item json.RawMessage) (halves []json.RawMessage) {
	if json.Unmarshal(item, &halves) == nil {
		return halves
	}
	var members map[string]json.RawMessage
	if json.Unmarshal(item, &members) != nil || len(members) != 2 {
		return nil
	}
	byPlainName := map[string]json.RawMessage{}
	for name, value := range members {
		byPlainName[plainName(name)] = value
	}
	for _, names := range pairNames {
		first, second := byPlainName[names[0]], byPlainName[names[1]]
		if first != nil && second != nil {
			return []json.RawMessage{first, second}
		}
	}
	return nil
}
