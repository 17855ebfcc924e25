package api

import (
	"bytes"
	"encoding/json"
)

// WatchEvent reports changes of keys in one partition. The changes of a key arrive in order. Those of a
// batch are in the same event, unless it is a large request that has written more than about 1 MiB.
type WatchEvent struct {
	// Number counts the events of a watch, from 1, also over reconnections that continue with
	// a cursor. So a number that is missing or repeated shows an error.
	Number uint64 `json:"number"`
	// Changes is empty in the first event, and in events that only renew the cursor.
	Changes []Change `json:"changes"`
	// Cursor continues the watch after this event. Clients must not interpret it.
	Cursor string `json:"cursor"`
}

// Change is a committed change of one key. A value that expires is reported as deleted when
// the cluster removes it, normally within a second. In JSON, keys and values have the same form as
// in a [ScanItem].
type Change struct {
	Key []byte `json:"-"`
	// Value is the new value, and nil if Deleted or Type is set.
	Value []byte `json:"-"`
	// Type is set if the key is now a collection, as in [Result.Type]. The change does not say which
	// elements have changed.
	Type    string `json:"type,omitempty"`
	Deleted bool   `json:"deleted,omitempty"`
	// Expired is set with Deleted if the value has expired. Releases before 0.3.0 did not log that.
	Expired bool `json:"expired,omitempty"`
	// Version is that of the new value, or of the deletion. The changes of one batch in one
	// partition have the same version, and those of a key never fall.
	Version string `json:"version"`
	// Entry is the number of the log entry with the change, if that is later than the version. A
	// transaction across partitions gets its versions when it locks the keys.
	Entry uint64 `json:"entry,omitempty"`
	// TTL is the time to live of the new value in milliseconds, or 0 for no expiry.
	TTL int64 `json:"ttl_ms,omitempty"`
	// Database is the database of the key.
	Database int `json:"db,omitempty"`
	// Piece is set only in a [ChangesAnswer]. If it is a page, Deleted is about that page alone.
	Piece *Piece `json:"piece,omitempty"`
}

type plainChange Change

type changeJSON struct {
	Key         *string `json:"key,omitempty"`
	KeyBase64   []byte  `json:"key_base64,omitempty"`
	Value       *string `json:"value,omitempty"`
	ValueBase64 []byte  `json:"value_base64,omitempty"`
	plainChange
}

// MarshalJSON implements [json.Marshaler].
func (c Change) MarshalJSON() ([]byte, error) {
	j := changeJSON{plainChange: plainChange(c)}
	j.Key, j.KeyBase64 = Text(c.Key)
	if !c.Deleted && c.Type == "" && c.Piece == nil {
		j.Value, j.ValueBase64 = Text(c.Value)
	}
	if j.Value != nil && isLongWithEscapes(c.Value) {
		j.Value, j.ValueBase64 = nil, c.Value
	}
	return Marshal(j)
}

// isLongWithEscapes reports whether a text is large, and would be longer as a string in JSON than in base64.
// An event should stay below 32 MiB. The largest value does that in base64, but not if JSON doubles its size.
func isLongWithEscapes(text []byte) bool {
	if len(text) <= MaxLargeValueBytes/2 {
		return false
	}
	added := 0
	for _, escaped := range []string{`"`, `\`, "\t", "\n", "\r", "\u2028", "\u2029"} {
		added += len(escaped) * bytes.Count(text, []byte(escaped))
	}
	return added > len(text)/3
}

// UnmarshalJSON implements [json.Unmarshaler].
func (c *Change) UnmarshalJSON(b []byte) error {
	var j changeJSON
	err := json.Unmarshal(b, &j)
	*c = Change(j.plainChange)
	c.Key, c.Value = bytesOf(j.Key, j.KeyBase64), bytesOf(j.Value, j.ValueBase64)
	return err
}
