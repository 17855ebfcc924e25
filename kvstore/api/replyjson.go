package api

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"slices"
	"strconv"
)

// The names of the fields that [Reply] explains.
const (
	fieldBase64 = "$base64"
	fieldPairs  = "$pairs"
	fieldError  = "$error"
)

// MarshalJSON implements [json.Marshaler].
func (r Reply) MarshalJSON() ([]byte, error) { return r.appendJSON(nil), nil }

func (r Reply) appendJSON(dst []byte) []byte {
	switch {
	case r.Kind == ReplyNil:
		return append(dst, "null"...)
	case r.Kind == ReplyBoolean, r.Kind == ReplyNumber && isNumber([]byte(r.Text)):
		return append(dst, r.Text...)
	case r.Kind == ReplyList:
		return appendArray(dst, r.Items)
	case r.Kind == ReplyMap && r.fitsObject():
		return appendObject(dst, r.Items...)
	case r.Kind == ReplyMap:
		pairs := Reply{Kind: ReplyList}
		for pair := range slices.Chunk(r.Items, 2) {
			pairs.Items = append(pairs.Items, Reply{Kind: ReplyList, Items: pair})
		}
		return appendObject(dst, stringReply(fieldPairs), pairs)
	case r.Kind == ReplyError:
		return appendObject(dst, stringReply(fieldError), stringReply(r.Text))
	default:
		encoded, _ := Marshal(stringJSON(r.Text)) // plain data can always be encoded
		return append(dst, encoded...)
	}
}

func stringReply(s string) Reply { return Reply{Kind: ReplyString, Text: s} }

func appendArray(dst []byte, items []Reply) []byte {
	dst = append(dst, '[')
	for i, item := range items {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = item.appendJSON(dst)
	}
	return append(dst, ']')
}

// appendObject appends an object with names and values in turn.
func appendObject(dst []byte, items ...Reply) []byte {
	dst = append(dst, '{')
	for i := 0; i+1 < len(items); i += 2 {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = items[i].appendJSON(dst)
		dst = append(dst, ':')
		dst = items[i+1].appendJSON(dst)
	}
	return append(dst, '}')
}

// fitsObject reports whether the keys of a map are distinct texts, and cannot be taken for a special field.
func (r Reply) fitsObject() bool {
	seen := make(map[string]bool, len(r.Items)/2)
	for i := 0; i < len(r.Items); i += 2 {
		key := r.Items[i]
		text, _ := Text([]byte(key.Text))
		if key.Kind != ReplyString || text == nil || seen[key.Text] {
			return false
		}
		seen[key.Text] = true
	}
	return len(seen) != 1 || !seen[fieldBase64] && !seen[fieldPairs] && !seen[fieldError]
}

// UnmarshalJSON implements [json.Unmarshaler].
func (r *Reply) UnmarshalJSON(b []byte) (err error) {
	decoder := json.NewDecoder(bytes.NewReader(b))
	decoder.UseNumber()
	*r, err = decodeReply(decoder)
	return err
}

func decodeReply(decoder *json.Decoder) (Reply, error) {
	token, err := decoder.Token()
	switch token := token.(type) {
	case string:
		return stringReply(token), nil
	case json.Number:
		return Reply{Kind: ReplyNumber, Text: token.String()}, nil
	case bool:
		return Reply{Kind: ReplyBoolean, Text: strconv.FormatBool(token)}, nil
	case json.Delim:
		items, err := decodeItems(decoder)
		if err != nil || token == '[' {
			return Reply{Kind: ReplyList, Items: items}, err
		}
		return objectReply(items)
	default:
		return Reply{}, err
	}
}

// decodeItems decodes the rest of an array, or the names and values in the rest of an object.
func decodeItems(decoder *json.Decoder) (items []Reply, err error) {
	for decoder.More() {
		item, err := decodeReply(decoder)
		if err != nil {
			return nil, err
		}
		items = append(items, item)
	}
	_, err = decoder.Token()
	return items, err
}

// objectReply returns what an object with these names and values stands for.
func objectReply(items []Reply) (Reply, error) {
	if len(items) != 2 {
		return Reply{Kind: ReplyMap, Items: items}, nil
	}
	switch name, value := items[0].Text, items[1]; name {
	case fieldBase64:
		decoded, err := base64.StdEncoding.DecodeString(value.Text)
		return stringReply(string(decoded)), err
	case fieldError:
		return Reply{Kind: ReplyError, Text: value.Text}, nil
	case fieldPairs:
		m := Reply{Kind: ReplyMap}
		for _, pair := range value.Items {
			if len(pair.Items) != 2 {
				return Reply{}, errors.New("$pairs: expected arrays with a key and a value")
			}
			m.Items = append(m.Items, pair.Items...)
		}
		return m, nil
	default:
		return Reply{Kind: ReplyMap, Items: items}, nil
	}
}
