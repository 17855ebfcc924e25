// Package bulk reads and writes many keys of a cluster in bounded memory. Backup, restore, export
// and import all go through it.
package bulk

import (
	"encoding/json"
	"fmt"
	"iter"
	"strconv"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Record is a key with its value and expiry.
type Record struct {
	Database int
	Key      string
	Value    []byte
	// A collection has a Part in place of a value. Before [Assemble], it has a Piece instead.
	Part  *Part
	Piece *Piece
	// Expires is the time of the cluster at which the value expires, and TTL is a lifetime that
	// begins with the write. At most one of them is set.
	Expires time.Time
	TTL     time.Duration
	// A [Spool] sets MixedExpiries if the parts of a collection disagree on its expiry. It fails
	// instead if the first part has NeedsOneExpiry.
	MixedExpiries, NeedsOneExpiry bool
	// Line is where the record begins in its file, or 0 if its source has no lines.
	Line int
}

// Records is a sequence that ends after its first error.
type Records = iter.Seq2[Record, error]

// String names the record in a message. The result is short and safe for a terminal.
func (r Record) String() string {
	name := Quote(r.Key)
	if r.Database != 0 {
		name += fmt.Sprintf(" in database %d", r.Database)
	}
	if r.Line != 0 {
		name += fmt.Sprintf(" (line %d)", r.Line)
	}
	return name
}

// Quote quotes a user's text for a message, and shortens it if it is long.
func Quote(text string) string {
	const limit = 100
	if len(text) > limit {
		return strconv.Quote(text[:limit]) + "..."
	}
	return strconv.Quote(text)
}

// IsLock reports whether the record is a lock that a client holds: a token that expires, under
// an [kvwire.LockKey] in database 0.
func (r Record) IsLock() bool {
	if r.Expires.IsZero() || !r.HasKeyOfLock() {
		return false
	}
	const firstToken = 1 << 40 // the higher bits are an epoch, which is never 0
	token, err := strconv.ParseUint(string(r.Value), 10, 64)
	return err == nil && token >= firstToken
}

// HasKeyOfLock reports whether a client could hold the key of the record as a lock.
func (r Record) HasKeyOfLock() bool {
	return r.Database == 0 && strings.HasPrefix(r.Key, kvwire.LockKey(""))
}

// BeginsKey reports whether the record is the one that counts for its key: it is neither a page nor
// a later part.
func (r Record) BeginsKey() bool { return !r.Piece.IsPage() && (r.Part == nil || r.Part.Offset == 0) }

// Bytes returns about the size of the key and its data.
func (r Record) Bytes() int {
	switch {
	case r.Part != nil:
		return len(r.Key) + r.Part.size()
	case r.Piece != nil:
		return len(r.Key) + len(r.Piece.Data)
	default:
		return len(r.Key) + len(r.Value)
	}
}

// size estimates the memory that the record takes. The overhead also limits the records in a batch.
func (r Record) size() int { return r.Bytes() + batchBytes/kvwire.MaxLoadParts }

// JSON is a record as a line of a backup or an export. Keys and values that are not text are in
// base64, as in the HTTP API.
type JSON struct {
	Key         *string `json:"key,omitempty"`
	KeyBase64   []byte  `json:"key_base64,omitempty"`
	Value       *string `json:"value,omitempty"`
	ValueBase64 []byte  `json:"value_base64,omitempty"`
	// These fields are a [Part]. Offset and Length are left out if it is the only one.
	Type           string          `json:"type,omitempty"`
	Offset         int             `json:"offset,omitempty"`
	Length         int             `json:"length,omitempty"`
	Elements       json.RawMessage `json:"elements,omitempty"`
	ElementsBase64 json.RawMessage `json:"elements_base64,omitempty"`
	State          string          `json:"state,omitempty"`
	// Piece is only in the files of a backup that is unfinished or continuous.
	Piece *Piece `json:"piece,omitempty"`

	Expires  time.Time `json:"expires,omitzero"`
	Database int       `json:"db,omitempty"`
}

// JSON returns the JSON form of a record that was read from a cluster.
func (r Record) JSON() JSON {
	j := JSON{Expires: r.Expires, Database: r.Database, Piece: r.Piece}
	j.Key, j.KeyBase64 = api.Text([]byte(r.Key))
	switch {
	case r.Part != nil:
		j.Type = r.Part.Type.String()
		j.State = r.Part.State
		j.Elements, j.ElementsBase64 = encodeElements(r.Part)
		if !r.Part.IsWhole() {
			j.Offset = r.Part.Offset
			j.Length = r.Part.Length
		}
	case r.Piece == nil:
		j.Value, j.ValueBase64 = api.Text(r.Value)
	}
	return j
}

// Record is the inverse of [Record.JSON], but leaves out the elements of a part. [JSON.Decode] reads these too.
func (j JSON) Record() Record {
	r := Record{Key: string(j.KeyBase64), Value: j.ValueBase64, Expires: j.Expires, Database: j.Database, Piece: j.Piece}
	if j.Key != nil {
		r.Key = *j.Key
	}
	if j.Value != nil {
		r.Value = []byte(*j.Value)
	}
	if j.Type != "" {
		kind, _ := valuetype.Parse(j.Type)
		r.Part = &Part{Type: kind, Offset: j.Offset, Length: j.Length, State: j.State}
	}
	return r
}

// Decode is the inverse of [Record.JSON].
func (j JSON) Decode() (r Record, err error) {
	r = j.Record()
	switch {
	case r.Part == nil:
		return r, nil
	case !r.Part.Type.IsCollection():
		return r, fmt.Errorf("key %v: this kvctl does not know the type %s: use a newer one", r, Quote(j.Type))
	case j.ElementsBase64 != nil:
		r.Part.Elements, err = DecodeElements(r.Part.Type, j.ElementsBase64, true)
	default:
		r.Part.Elements, err = DecodeElements(r.Part.Type, j.Elements, false)
	}
	if r.Part.Length == 0 {
		r.Part.Length = len(r.Part.Elements)
	}
	return r, err
}
