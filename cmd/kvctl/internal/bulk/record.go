// Package bulk reads and writes many keys of a cluster in bounded memory. Backup, restore, export
// and import all go through it.
package bulk

import (
	"fmt"
	"iter"
	"strconv"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Record is a key with its value and expiry.
type Record struct {
	Database int
	Key      string
	Value    []byte
	// Expires is the time of the cluster at which the value expires, and TTL is a lifetime that
	// begins with the write. At most one of them is set.
	Expires time.Time
	TTL     time.Duration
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
// an [api.LockKey] in database 0.
func (r Record) IsLock() bool {
	if r.Database != 0 || r.Expires.IsZero() || !strings.HasPrefix(r.Key, api.LockKey("")) {
		return false
	}
	_, err := strconv.ParseUint(string(r.Value), 10, 64)
	return err == nil
}

// size estimates the memory that the record takes. The overhead also limits the records in a batch.
func (r Record) size() int { return len(r.Key) + len(r.Value) + batchBytes/api.MaxBatchCommands }

// JSON is a record as a line of a backup or an export. Keys and values that are not text are in
// base64, as in the HTTP API.
type JSON struct {
	Key         *string   `json:"key,omitempty"`
	KeyBase64   []byte    `json:"key_base64,omitempty"`
	Value       *string   `json:"value,omitempty"`
	ValueBase64 []byte    `json:"value_base64,omitempty"`
	Expires     time.Time `json:"expires,omitzero"`
	Database    int       `json:"db,omitempty"`
}

// JSON returns the JSON form of a record that was read from a cluster.
func (r Record) JSON() JSON {
	j := JSON{Expires: r.Expires, Database: r.Database}
	j.Key, j.KeyBase64 = api.Text([]byte(r.Key))
	j.Value, j.ValueBase64 = api.Text(r.Value)
	return j
}

// Record is the inverse of [Record.JSON].
func (j JSON) Record() Record {
	r := Record{Key: string(j.KeyBase64), Value: j.ValueBase64, Expires: j.Expires, Database: j.Database}
	if j.Key != nil {
		r.Key = *j.Key
	}
	if j.Value != nil {
		r.Value = []byte(*j.Value)
	}
	return r
}
