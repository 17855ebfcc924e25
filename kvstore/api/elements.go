package api

import (
	"encoding/json"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
)

// MaxElements limits the number of elements in an [ElementPage].
const MaxElements = 1000

// The types of keys. All but the first are collections.
const (
	TypeString    = "string"
	TypeHash      = "hash"
	TypeList      = "list"
	TypeSet       = "set"
	TypeSortedSet = "zset"
	TypeStream    = "stream"
)

// ElementPage is a part of a collection. Lists, sorted sets and streams come in their order.
//
// Each page is read at one instant. If the collection changes between two pages, they have different
// versions. A list or a sorted set may then have skipped or repeated elements, because its pages
// continue at an index. A hash or a set may only have repeated some.
type ElementPage struct {
	Type string `json:"type"`
	// Length is the number of elements in the whole collection.
	Length int64 `json:"length"`
	// Version is "" if the key was deleted after the first page.
	Version string `json:"version,omitempty"`
	// TTL is the remaining time to live in milliseconds, or 0 for no expiry.
	TTL      int64     `json:"ttl_ms,omitempty"`
	Elements []Element `json:"elements"`
	// Cursor requests the next page, and is "" on the last one. Clients must not interpret it.
	Cursor string `json:"cursor,omitempty"`
}

// Element is one element of a collection. The fields that its type lacks are nil or empty. In JSON,
// Field and Value are text in "field" and "value", or other bytes in "field_base64" and "value_base64".
type Element struct {
	// Field is the name of a field of a hash.
	Field []byte
	// Value is the value of that field, an item of a list, or a member of a set or a sorted set.
	Value []byte
	// Score is that of a member of a sorted set. In JSON it is a number, "inf" or "-inf".
	Score *float64
	// ID and Fields are an entry of a stream. Each of the fields has a Field and a Value.
	ID     string
	Fields []Element
}

type elementJSON struct {
	Field       *string   `json:"field,omitempty"`
	FieldBase64 []byte    `json:"field_base64,omitempty"`
	Value       *string   `json:"value,omitempty"`
	ValueBase64 []byte    `json:"value_base64,omitempty"`
	Score       *Reply    `json:"score,omitempty"`
	ID          string    `json:"id,omitempty"`
	Fields      []Element `json:"fields,omitempty"`
}

// MarshalJSON implements [json.Marshaler].
func (e Element) MarshalJSON() ([]byte, error) {
	j := elementJSON{ID: e.ID, Fields: e.Fields}
	if e.Field != nil {
		j.Field, j.FieldBase64 = Text(e.Field)
	}
	if e.Value != nil {
		j.Value, j.ValueBase64 = Text(e.Value)
	}
	if e.Score != nil {
		j.Score = &Reply{Kind: ReplyNumber, Text: kvwire.FormatScore(*e.Score)}
	}
	return Marshal(j)
}

// UnmarshalJSON implements [json.Unmarshaler].
func (e *Element) UnmarshalJSON(b []byte) error {
	var j elementJSON
	if err := json.Unmarshal(b, &j); err != nil {
		return err
	}
	*e = Element{
		Field:  bytesOf(j.Field, j.FieldBase64),
		Value:  bytesOf(j.Value, j.ValueBase64),
		ID:     j.ID,
		Fields: j.Fields,
	}
	if j.Score == nil {
		return nil
	}
	score, err := j.Score.Float()
	e.Score = &score
	return err
}
